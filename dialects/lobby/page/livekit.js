// A small LiveKit client: protobuf over one WebSocket at /rtc, one RTCPeerConnection on which it
// offers and sends, one on which the server does, and chat as text streams on their data channels.

import { Emitter, Trouble, randomHex, socketURL } from "./wire.js";
import { CAMERA, DataPacket, MICROPHONE, SCREEN, SCREEN_AUDIO, SignalRequest, SignalResponse, decode, encode } from "./lkproto.js";
import { refusal, token } from "./lktoken.js";

const DISCONNECTED = 3; // ParticipantInfo.State
const CHAT = "lk.chat";
const SERVER = "~server"; // the identity of the server's own chat messages
const MAX_STREAMS = 64; // unfinished texts that are kept
const LOST = ["lost", "The connection to the server is lost."];

// Why the server sends us away for good, by DisconnectReason.
const farewells = {
  2: ["kicked", "You have joined this room from elsewhere."],
  4: ["kicked", "A moderator has removed you from the room."],
  7: ["failed", "The media connection to the server failed."],
};

const isScreen = (track) => track.source === SCREEN || track.source === SCREEN_AUDIO;

export class Client extends Emitter {
  dialect = "livekit";
  can = { kick: false, lock: false, screen: false, secret: false };
  #people = new Map(); // identity → ParticipantInfo
  #tiles = new Map(); // id → the receivers that it shows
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
      const ws = this.ws = new WebSocket(`${url}&access_token=${jwt}`);
      ws.binaryType = "arraybuffer";
      ws.onopen = () => this.frames.add("note", "ws", "open " + url);
      ws.onclose = () => this.#later(() => (this.id ? this.over(...LOST) : refusal(this.path, jwt).then(reject, reject)));
      ws.onmessage = ({ data }) => {
        for (const [kind, body] of Object.entries(this.#read("ws", SignalResponse, data))) this.#later(() => this.#handlers[kind]?.(body));
      };
      this.on("joined", resolve).on("over", ({ message }) => reject(new Trouble("unreachable", message)));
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
      this.emit("problem", { text: `The server rejected a track: ${m.message}.` });
    },
    leave: (m) => this.over(...(m.action ? LOST : farewells[m.reason] || ["time", "The meeting is over."])),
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
    this.emit("joined", { id: this.id, title: room.name });
    this.#update([participant, ...otherParticipants]);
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
    for (const p of participants) {
      if (p.sid === this.id) this.#permitted(!!p.permission?.canPublish);
      else if (p.state === DISCONNECTED) this.#people.delete(p.identity);
      else this.#people.set(p.identity, p);
    }
    this.#draw();
  }

  // permitted publishes as soon as we may: at once, or after the waiting room.
  #permitted(publish) {
    if (publish === this.can.screen) return;
    this.can = { ...this.can, screen: publish };
    this.emit("can", {});
    if (publish) this.#publish(this.stream, { video: CAMERA, audio: MICROPHONE });
  }

  // draw makes a tile for each person and each screen.
  #draw() {
    const before = this.#tiles, lines = this.subscriber.getTransceivers();
    this.#tiles = new Map();
    const tile = (id, name, screen, tracks) => {
      const [audio, video] = [tracks.find((t) => !t.type), tracks.find((t) => t.type)];
      const receivers = [audio, video].flatMap((t) => lines.find((l) => l.mid === this.#mids.get(t?.sid))?.receiver || []);
      const had = before.get(id) || [];
      this.#tiles.set(id, receivers);
      this.emit("member", { id, name, screen, audioMuted: !!audio?.muted, videoMuted: !!video?.muted });
      if (had.length === receivers.length && had.every((r, i) => r === receivers[i])) return;
      this.emit("media", { id, stream: receivers.length ? new MediaStream(receivers.map((r) => r.track)) : null });
    };
    for (const { sid, identity, name = identity, tracks = [] } of this.#people.values()) {
      const screen = tracks.filter(isScreen), camera = tracks.filter((t) => !isScreen(t));
      if (screen.length) tile(sid + "#screen", name, true, screen);
      // Some dialects share a screen as a second member.
      if (camera.length || !name.endsWith(" (screen)")) tile(sid, name, false, camera);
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
    for (const x of [...this.#own.values()].filter(which)) {
      this.#own.delete(x.track.id);
      if (x.sender) this.publisher.removeTrack(x.sender);
      if (isScreen(x)) x.track.stop();
      if (x.source === SCREEN) this.emit("unshared", {});
    }
  }

  #heard({ participantIdentity, streamHeader: header, streamChunk: chunk, streamTrailer: trailer }) {
    const id = (header || chunk || trailer)?.streamId, text = this.#texts.get(id);
    if (header?.topic === CHAT && header.textHeader) this.#texts.set(id, "");
    if (this.#texts.size > MAX_STREAMS) this.#texts.delete(this.#texts.keys().next().value);
    if (text === undefined) return;
    if (chunk) this.#texts.set(id, text + (chunk.content || ""));
    if (!trailer) return;
    this.#texts.delete(id);
    const from = this.#people.get(participantIdentity);
    if (participantIdentity === SERVER) this.emit("notice", { text });
    else this.emit("chat", { from: from?.sid, name: from?.name || "Somebody", text });
  }

  async say(text) {
    const streamId = randomHex(16), parts = text.match(/.{1,3750}/gsu); // at most 15 000 bytes each
    this.#unsent.push(
      { streamHeader: { streamId, timestamp: Date.now(), topic: CHAT, mimeType: "text/plain", textHeader: {} } },
      ...parts.map((content, chunkIndex) => ({ streamChunk: { streamId, chunkIndex, content } })),
      { streamTrailer: { streamId } },
    );
    this.#flush();
    this.emit("chat", { from: this.id, name: this.name, text, own: true });
  }

  #flush() {
    if (this.channel.readyState !== "open") return;
    for (const m of this.#unsent.splice(0)) this.channel.send(this.#write("_reliable", DataPacket, m));
  }

  mute(kind, on) {
    for (const t of this.stream?.getTracks().filter((x) => x.kind === kind) || []) {
      t.enabled = !on;
      const sid = this.#own.get(t.id)?.sid;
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
