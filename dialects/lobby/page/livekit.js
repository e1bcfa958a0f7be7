// A small LiveKit client: protobuf over one WebSocket at /rtc, one RTCPeerConnection on which it
// offers and sends, one on which the server does, and chat as text streams on their data channels.

import { markAsTest } from "./testmark.js";
import { text as tr } from "./texts.js";
import { Emitter, Trouble, randomHex, socketURL } from "./wire.js";
import { CAMERA, DataPacket, MICROPHONE, SCREEN, SCREEN_AUDIO, SignalRequest, SignalResponse, decode, encode } from "./lkproto.js";
import { refusal, token } from "./lktoken.js";

const DISCONNECTED = 3; // ParticipantInfo.State
const CHAT = "lk.chat";
const SERVER = "~server"; // the identity of the server's own chat messages
const HAND = "bridge.hand"; // the attribute of a raised hand
const MAX_STREAMS = 64; // unfinished texts that are kept
const LOST = ["lost", tr("server.lost")];

// Why the server sends us away for good, by DisconnectReason.
const farewells = {
  2: ["kicked", tr("over.elsewhere")],
  4: ["kicked", tr("over.kicked")],
  7: ["failed", tr("media.failed")],
};

const hasHandUp = (p) => !!p.attributes?.some((a) => a.key === HAND && a.value);
const hasRights = ({ permission: p = {} }) => !!(p.canSubscribe || p.canPublish || p.canPublishData);
const isScreen = (track) => track.source === SCREEN || track.source === SCREEN_AUDIO;

export class Client extends Emitter {
  dialect = "livekit";
  can = { kick: false, lock: false, screen: false, secret: false, whisper: true, releaseCamera: true };
  #people = new Map(); // identity → ParticipantInfo
  #tiles = new Map(); // id → the receivers that it shows
  #videos = new Map(); // id of a tile → sid of its video track
  #mids = new Map(); // track sid → mid
  #own = new Map(); // cid → {track, source, sid, sender}
  #texts = new Map(); // stream id → text so far
  #unsent = []; // packets, until the data channel opens
  #queue = Promise.resolve();

  constructor({ path, frames, room, name, password, stream }) {
    super();
    Object.assign(this, { path, frames, room, name, password, stream });
  }

  async join() {
    const jwt = await token(this), url = socketURL(this.path + "rtc?protocol=17&auto_subscribe=1");
    await new Promise((resolve, reject) => {
      const ws = this.ws = new WebSocket(markAsTest(`${url}&access_token=${jwt}`));
      ws.binaryType = "arraybuffer";
      ws.onopen = () => this.frames.add("note", "ws", "open " + url);
      ws.onclose = () => this.#later(() => (this.id ? this.over(...LOST) : refusal(this.path, jwt).then(reject, reject)));
      ws.onmessage = ({ data }) => {
        for (const [kind, body] of Object.entries(this.#read("ws", SignalResponse, data))) this.#later(() => this.#handlers[kind]?.(body));
      };
      this.on("joined", resolve).on("over", ({ why, message }) => reject(why === "kicked" ? new Trouble("refused", tr("waiting.rejected")) : new Trouble("unreachable", message)));
    });
  }

  // later runs steps one after the other, as descriptions must be.
  #later(step) {
    this.#queue = this.#queue.then(() => this.done || step()).catch((e) => this.emit("problem", { text: e.message }));
  }

  #read(via, type, data) {
    const m = decode(type, new Uint8Array(data));
    this.frames.add("in", via, JSON.stringify(m), Object.keys(m).find((k) => k !== "participantIdentity") || `${data.byteLength} bytes, not decoded`);
    return m;
  }

  #write(via, type, m) {
    this.frames.add("out", via, JSON.stringify(m), Object.keys(m)[0]);
    return encode(type, m);
  }

  #send(m) {
    if (this.ws?.readyState === WebSocket.OPEN) this.ws.send(this.#write("ws", SignalRequest, m));
  }

  #handlers = {
    join: (m) => this.#joined(m),
    update: (m) => this.#update(m.participants),
    offer: (m) => this.#answer(m),
    answer: ({ type, sdp }) => this.publisher.setRemoteDescription({ type, sdp }),
    trackPublished: (m) => this.#published(m),
    trackUnpublished: (m) => this.#unpublish((x) => x.sid === m.trackSid),
    mute: (m) => {
      const x = [...this.#own.values()].find((o) => o.sid === m.sid);
      if (x && isScreen(x)) this.#unpublish((o) => o === x);
      else if (x) this.emit("muted", { kind: x.track.kind });
    },
    speakersChanged: ({ speakers = [] }) => {
      for (const s of speakers) this.emit("member", { id: s.sid, talking: !!s.active });
    },
    streamStateUpdate: ({ streamStates = [] }) => { if (streamStates.some((s) => s.state)) this.emit("slow", {}); },
    requestResponse: (m) => {
      if (!m.addTrack) return;
      this.#unpublish((x) => x.track.id === m.addTrack.cid);
      this.emit("problem", { text: tr("media.trackRejected", { reason: m.message }) });
    },
    leave: (m) => this.over(...(m.action ? LOST : farewells[m.reason] || ["time", tr("over.ended")])),
  };

  #joined({ room, participant, otherParticipants = [], iceServers, pingInterval }) {
    this.id = participant.sid;
    [this.publisher, this.subscriber] = [0, 1].map((target) => {
      const pc = new RTCPeerConnection({ iceServers, bundlePolicy: "max-bundle" });
      pc.onicecandidate = ({ candidate }) => candidate?.candidate && this.#send({ trickle: { candidateInit: JSON.stringify(candidate), target } });
      return pc;
    });
    this.publisher.onnegotiationneeded = () => this.#later(() => this.#offer());
    this.channel = this.publisher.createDataChannel("_reliable");
    this.channel.onopen = () => this.#flush();
    this.subscriber.ondatachannel = ({ channel }) => {
      channel.binaryType = "arraybuffer";
      channel.onmessage = ({ data }) => this.#heard(this.#read(channel.label, DataPacket, data));
    };
    this.pings = setInterval(() => this.#send({ ping: Date.now() }), pingInterval * 1000);
    this.title = room.name;
    if (hasRights(participant) || otherParticipants.length) this.#update([participant, ...otherParticipants]);
    else this.emit("waiting", {}); // the waiting room is an empty room without permissions
  }

  async #offer() {
    if (this.publisher.signalingState !== "stable") return; // the browser asks again after the answer
    await this.publisher.setLocalDescription();
    this.#send({ offer: this.publisher.localDescription.toJSON() });
  }

  async #answer({ type, sdp, id, midToTrackId = [] }) {
    await this.subscriber.setRemoteDescription({ type, sdp });
    await this.subscriber.setLocalDescription();
    this.#send({ answer: { ...this.subscriber.localDescription.toJSON(), id } });
    this.#mids = new Map(midToTrackId.map(({ key, value }) => [value, key]));
    this.#draw();
  }

  #update(participants = []) {
    if (!this.inside) {
      if (participants.every((p) => p.sid === this.id && !hasRights(p))) return;
      this.inside = true;
      this.emit("joined", { id: this.id, title: this.title });
    }
    for (const p of participants) {
      if (p.sid === this.id) this.#permitted(p);
      else if (p.state === DISCONNECTED) this.#people.delete(p.identity);
      else this.#people.set(p.identity, p);
    }
    this.#draw();
  }

  // permitted publishes as soon as we may: at once, or after the waiting room.
  #permitted(self) {
    const publish = !!self.permission?.canPublish, before = this.can.screen;
    this.can = { ...this.can, screen: publish, hand: !!self.permission?.canUpdateMetadata };
    this.emit("can", {});
    this.emit("member", { id: this.id, hand: hasHandUp(self) });
    if (publish && !before) this.republish();
  }

  // republish publishes the devices that are not published yet.
  republish() {
    if (!this.can.screen) return;
    const tracks = this.stream?.getTracks().filter((t) => !this.#device(t.kind)) || [];
    this.#publish({ getTracks: () => tracks }, { video: CAMERA, audio: MICROPHONE });
  }

  #device(kind) { return [...this.#own.values()].find((x) => !isScreen(x) && x.track.kind === kind); }

  trackReplaced() {
    for (const track of this.stream.getTracks()) Object.assign(this.#device(track.kind) || {}, { track });
  }

  async raiseHand(on) { this.#send({ updateMetadata: { attributes: [{ key: HAND, value: on ? String(Date.now()) : "" }] } }); }

  configure(id, { video = true, substream = 2 }) {
    const sid = this.#videos.get(id);
    if (sid) this.#send({ trackSetting: { trackSids: [sid], disabled: !video, quality: substream } });
  }

  // draw makes a tile for each person and each screen.
  #draw() {
    const before = this.#tiles, lines = this.subscriber.getTransceivers();
    this.#tiles = new Map();
    this.#videos.clear();
    const tile = (id, name, screen, tracks, hand) => {
      const [audio, video] = [tracks.filter((t) => !t.type), tracks.find((t) => t.type)];
      const receivers = [...audio, video].flatMap((t) => lines.find((l) => l.mid === this.#mids.get(t?.sid))?.receiver || []);
      const had = before.get(id) || [];
      this.#tiles.set(id, receivers);
      this.#videos.set(id, video?.sid);
      this.emit("member", { id, name, screen, hand, audioMuted: audio.every((t) => t.muted), videoMuted: !video || !!video.muted });
      if (had.length === receivers.length && had.every((r, i) => r === receivers[i])) return;
      this.emit("media", { id, stream: receivers.length ? new MediaStream(receivers.map((r) => r.track)) : null });
    };
    for (const p of this.#people.values()) {
      const { sid, identity, name = identity, tracks = [] } = p;
      const screen = tracks.filter(isScreen), camera = tracks.filter((t) => !isScreen(t));
      if (screen.length) tile(sid + "#screen", name, true, screen);
      // Some dialects share a screen as a second member.
      if (camera.length || !name.endsWith(" (screen)")) tile(sid, name, false, camera, hasHandUp(p));
    }
    for (const id of before.keys()) if (!this.#tiles.has(id)) this.emit("gone", { id });
  }

  #publish(stream, sources) {
    for (const track of stream?.getTracks() || []) {
      const { width, height } = track.getSettings(), source = sources[track.kind];
      this.#own.set(track.id, { track, source });
      this.#send({ addTrack: { cid: track.id, type: track.kind === "video" ? 1 : 0, source, width, height, muted: !track.enabled } });
    }
  }

  #published({ cid, track: { sid, muted } }) {
    const x = this.#own.get(cid);
    if (!x) return;
    x.sid = sid;
    x.sender = this.publisher.addTransceiver(x.track, { direction: "sendonly" }).sender;
    if (x.track.enabled === !!muted) this.#send({ mute: { sid, muted: !muted } }); // switched meanwhile
  }

  // unpublish has no request: the next offer lacks the tracks.
  #unpublish(which) {
    for (const [cid, x] of [...this.#own].filter(([, o]) => which(o))) {
      this.#own.delete(cid);
      if (x.sender) this.publisher.removeTrack(x.sender);
      if (isScreen(x)) x.track.stop();
      if (x.source === SCREEN) this.emit("unshared", {});
    }
  }

  #heard({ participantIdentity, destinationIdentities, streamHeader: header, streamChunk: chunk, streamTrailer: trailer }) {
    const id = (header || chunk || trailer)?.streamId, text = this.#texts.get(id);
    if (header?.topic === CHAT && header.textHeader) this.#texts.set(id, "");
    if (this.#texts.size > MAX_STREAMS) this.#texts.delete(this.#texts.keys().next().value);
    if (text === undefined) return;
    if (chunk) this.#texts.set(id, text + (chunk.content || ""));
    if (!trailer) return;
    this.#texts.delete(id);
    const from = this.#people.get(participantIdentity);
    if (participantIdentity === SERVER) this.emit("notice", { text });
    else this.emit("chat", { from: from?.sid, name: from?.name || tr("people.somebody"), text, private: !!destinationIdentities });
  }

  async say(text, to) {
    const recipient = to && [...this.#people.values()].find((p) => p.sid === to);
    if (to && !recipient) throw new Trouble("refused", tr("chat.undelivered"));
    const streamId = randomHex(16), parts = text.match(/.{1,3750}/gsu); // at most 15 000 bytes each
    this.#unsent.push(...[
      { streamHeader: { streamId, timestamp: Date.now(), topic: CHAT, mimeType: "text/plain", textHeader: {} } },
      ...parts.map((content, chunkIndex) => ({ streamChunk: { streamId, chunkIndex, content } })),
      { streamTrailer: { streamId } },
    ].map((packet) => (to ? { ...packet, destinationIdentities: [recipient.identity] } : packet)));
    this.#flush();
    this.emit("chat", { from: this.id, name: this.name, text, own: true, private: !!to, to: recipient?.name });
  }

  #flush() {
    if (this.channel.readyState !== "open") return;
    for (const m of this.#unsent.splice(0)) this.channel.send(this.#write("_reliable", DataPacket, m));
  }

  mute(kind, on) {
    for (const t of this.stream?.getTracks().filter((x) => x.kind === kind) || []) {
      t.enabled = !on;
      const sid = this.#device(kind)?.sid;
      if (sid) this.#send({ mute: { sid, muted: on } });
    }
  }

  async share(stream) {
    await this.unshare();
    this.#publish(stream, { video: SCREEN, audio: SCREEN_AUDIO });
  }

  async unshare() { this.#unpublish(isScreen); }

  // connections lists what can be measured. All tiles share one, so each names its receivers.
  connections() {
    const others = [...this.#tiles].filter(([, receivers]) => receivers.length).map(([id, receivers]) => ({ id, pc: this.subscriber, receivers }));
    return this.#own.size ? [...others, { id: this.id, pc: this.publisher }] : others;
  }

  moved() { this.over(...LOST); }

  leave() {
    this.#send({ leave: {} });
    this.over("left", "");
  }

  over(why, message) {
    if (this.done) return;
    this.done = true;
    this.unshare();
    clearInterval(this.pings);
    for (const connection of [this.ws, this.publisher, this.subscriber]) connection?.close();
    this.emit("over", { why, message });
  }
}
