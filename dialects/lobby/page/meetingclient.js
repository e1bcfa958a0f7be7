// The client of the meeting view. It reconnects by itself, and keeps sending the same devices and screen unless absence.js stops them.

import { Downlink } from "./downlink.js";
import { hasWebRTC, kinds } from "./localmedia.js";
import { refusals } from "./refusals.js";
import { PendingName, spreadRetry } from "./retries.js";
import { describeRoomChange } from "./roomchanges.js";
import { RoomView } from "./roomview.js";
import { endings } from "./sessionevents.js";
import { Signalling } from "./signalling.js";
import { text } from "./texts.js";
import { Uplink } from "./uplink.js";
import { Emitter, Trouble, randomHex } from "./wire.js";

/** @typedef {import("./signalling.js").Member} Member */
/** @typedef {import("./types.js").Kind} Kind */

const MAX_MISSING = 8; // attempts in which a room may be missing, because its creator reopens it after a restart without a store
const MAX_READ = 2000; // IDs of chat messages; more than a room stores

export class Client extends Emitter {
  dialect = "lobby";
  id = "";
  /** @type {import("./types.js").Client["can"]} */
  can = { idleUplink: true };
  /** @type {import("./signalling.js").Room | undefined} */
  room;

  /** @type {"new" | "waiting" | "inside" | "reconnecting" | "over"} */
  #state = "new";
  #credentials;
  #signalling;
  #downlink;
  /** @type {Uplink} */
  #camera;
  /** @type {Uplink} */
  #screen;
  #view;
  /** @type {MediaStream | undefined} */
  #shared;
  /** @type {import("./signalling.js").Self | undefined} */
  #self;
  #recorder = false;
  /** @type {Map<string, Member>} the participants in the meeting's other rooms; only a moderator receives them */
  #elsewhere = new Map();
  /** @type {Map<string, Member>} the waiting participants */
  #knocking = new Map();
  /** @type {import("./types.js").Remaining | undefined} the state when the connection was lost */
  #lastRemaining;
  /** @type {Set<string>} */
  #read = new Set();
  #breakouts = ""; // the last state that was emitted
  #reconnects = 0;
  #opened = 0; // when the WebSocket of the last attempt opened; 0 if it did not
  #pendingName = new PendingName((name) => this.#signalling.request("rename", { name }));
  /** @type {Set<string>} the notices that precede the snapshot of a reconnection, which would hide them */
  #missed = new Set();
  #onpagehide = () => this.#signalling.close();
  #onpageshow = (/** @type {PageTransitionEvent} */ e) => e.persisted && this.leave();

  /**
   * @param {{frames: import("./wire.js").Frames, stream: MediaStream, room: string, invite?: string, name: string, password: string,
   *   create: boolean, attendanceKey: string, firstName?: string, polls?: string[]}} options
   */
  constructor({ frames, stream, room, invite, name, password, create, attendanceKey, firstName, polls }) {
    super();
    this.#credentials = { room, invite, name, firstName, password, create, polls, key: attendanceKey, visit: randomHex(16) };
    const signalling = this.#signalling = new Signalling(frames);
    signalling.onmessage = (type, data) => this.#handlers[type]?.(data);
    signalling.onlost = (byServer) => (this.#state === "inside" || this.#state === "waiting") && this.#reconnect(byServer);
    this.#view = new RoomView((event, detail) => this.emit(event, detail), (id) => this.#downlink.receivers.get(id));
    this.#downlink = new Downlink(signalling, () => this.#view.updateMedia());
    [this.#camera, this.#screen] = [false, true].map((screen) => new Uplink(signalling, screen, () => {
      const tracks = (screen ? this.#shared : stream)?.getTracks().filter((t) => this.#self?.can[screen ? "screen" : t.kind]);
      const [audio, video] = kinds.map((kind) => tracks?.find((t) => t.kind === kind));
      return this.#state === "inside" && hasWebRTC ? { audio, video } : undefined;
    }, (error) => this.#stopSending(screen, `${text("media.notSent")} ${error.message}`)));
  }

  join() {
    addEventListener("pagehide", this.#onpagehide);
    addEventListener("pageshow", this.#onpageshow);
    return new Promise((resolve, reject) => {
      this.on("joined", resolve).on("over", (/** @type {{message: string}} */ x) => reject(new Trouble("refused", x.message)));
      this.#connect(false).then((error) => error && this.#state === "new" && reject(error));
    });
  }

  /**
   * @param {boolean} again
   * @returns {Promise<Trouble | void>} the failure
   */
  async #connect(again) {
    try {
      this.#opened = 0;
      await this.#signalling.open();
      this.#opened = Date.now();
      if (this.#state === "over") return this.#signalling.close();
      await this.#signalling.request("join", { ...this.#credentials, again });
    } catch (e) {
      this.#signalling.close();
      const error = /** @type {Trouble} */ (e), known = refusals[error.code];
      return known ? new Trouble(known[0], text(known[1])) : error;
    }
  }

  /** @param {boolean} ended the server has closed the connection, and the media with it */
  async #reconnect(ended) {
    this.#lastRemaining = this.remaining();
    this.#state = "reconnecting";
    this.emit("disconnected", {});
    this.emit("reconnecting", {});
    this.emit("problem", { text: text("server.reconnecting"), lasting: true });
    const mine = ++this.#reconnects, going = () => this.#state === "reconnecting" && mine === this.#reconnects;
    for (let delay = 200, spread = 0, missing = 0; going(); delay = Math.min(delay * 1.5, 2000)) {
      if (ended || !this.connections().some(({ pc }) => pc.connectionState === "connected")) {
        this.#view.load([], this.#view.streamsOf(this.id));
        this.emit("interrupted", {});
      }
      await new Promise((resolve) => { setTimeout(resolve, spread + delay * (1 + Math.random() / 2)); });
      const error = going() && await this.#connect(true);
      if (!error) continue;
      const unlistedRooms = this.#elsewhere.size ? 0 : this.room?.groups.length;
      spread = spreadRetry(this.#opened && Date.now() - this.#opened, this.#lastRemaining?.others.length ?? 0, unlistedRooms);
      const mayRecover = error.code === "unreachable" || error.code === "missing" && ++missing < MAX_MISSING;
      if (mayRecover) continue;
      this.over("refused", error.code === "password" ? text("over.noAccess") : error.message);
    }
  }

  /** @type {Record<string, (data: any) => unknown>} */
  #handlers = {
    snapshot: (snapshot) => this.#load(snapshot),
    receipt: (receipt) => Object.assign(this.#credentials, { receipt }),
    waiting: () => {
      this.#state = "waiting";
      this.#closeMedia();
      this.unshare();
      this.#view.load([], []);
      this.emit("waiting", {});
    },
    ended: ({ reason, signedOut }) => {
      const why = signedOut ? "signed_out" : reason;
      this.over(why, why === "kicked" && !this.id ? text("waiting.rejected") : endings.get(why) ?? text("over.ended"));
    },
    room: (room) => {
      if (room.recording !== this.room?.recording) this.emit("recording", { on: room.recording });
      const change = describeRoomChange(this.room ?? room, room, this.#self?.moderator);
      if (change) this.emit("problem", { text: change });
      this.room = room;
      this.#showState();
    },
    ending: (room) => this.emit("problem", { text: room.ends ? text("meeting.closes", { minutes: Math.ceil(secondsLeft(room) / 60) }) : "" }),
    moved: ({ title, chat = [], cleared = [] }) => {
      this.#loadChat(chat, cleared, true);
      this.emit("problem", { text: this.room?.group ? "" : title ? text("breakout.inside", { name: title }) : text("breakout.back") });
    },
    self: (self) => {
      if (self.moderator && !this.#self?.moderator) this.emit("problem", { text: text("moderated.promoted") });
      this.#self = self;
      this.#showState();
      this.#camera.sync();
    },
    member: (member) => {
      this.#view.setMember(member);
      this.emit("whereabouts", {});
    },
    standings: (all) => {
      for (const member of this.#view.members.values()) this.#view.setMember({ ...member, standing: all[member.id] });
    },
    elsewhere: (member) => {
      if (!member.gone) this.#elsewhere.set(member.id, member);
      else if (this.#elsewhere.get(member.id)?.group === member.group) this.#elsewhere.delete(member.id);
      this.emit("whereabouts", {});
    },
    activity: (change) => {
      Object.assign((change.id === this.id ? this.#self : this.#view.members.get(change.id)) ?? {}, change);
      this.emit("member", change);
    },
    stream: (stream) => {
      if (stream.gone) this.#downlink.visible.delete(stream.id);
      if (this.#view.setStream(stream) === this.id && !stream.gone) this.emit("can", {});
    },
    knock: (member) => {
      if (member.gone) this.#knocking.delete(member.id);
      else this.#knocking.set(member.id, member);
      this.emit("knock", member);
    },
    chat: (message) => this.#showChat(message),
    caption: (caption) => this.emit("caption", caption),
    chatCleared: () => {
      this.emit("chatCleared", { group: this.room?.group });
      this.emit("problem", { text: text("chat.cleared") });
    },
    renamed: ({ name }) => this.emit("problem", { text: text("moderated.renamed", { name }) }),
    notice: (notice) => this.emit("notice", notice),
    audio: (state) => this.emit("audio", state),
    poll: (poll) => this.emit("poll", poll),
    pollResults: (polls) => this.emit("pollResults", polls),
    pollStatus: (status) => this.emit("pollStatus", status),
    timer: (timer) => this.emit("timer", timer),
    slow: () => this.emit("slow", {}),
    offer: (offer) => hasWebRTC && this.#downlink.answer(offer),
    candidate: ({ peer, candidate, mid }) => {
      const link = [this.#camera, this.#screen, this.#downlink].find((l) => l.peer === peer);
      link?.pc?.addIceCandidate({ candidate, sdpMid: mid }).catch(() => {}); // the server replaces a connection that stays silent
    },
    failed: ({ peer, downlink }) => (downlink ? this.#downlink.restartSoon() : [this.#camera, this.#screen].find((up) => up.peer === peer)?.restart()),
    unpublished: ({ screen }) => this.#stopSending(screen, text(screen ? "moderated.screen" : "moderated.devices")),
    muted: (/** @type {{kind: Kind}} */ { kind }) => {
      this.emit("muted", { kind });
      this.#explainStop(text(`moderated.off.${kind}`));
    },
  };

  /** @param {import("./signalling.js").Snapshot} snapshot */
  #load({ resumed, restarted, ice, recorder, self, room, members, elsewhere, knocking, streams, chat, cleared = [] }) {
    // A breakout room may have failed over without the hand.
    const knowsHand = resumed || !restarted && !room.group && !!room.meeting && room.meeting === this.room?.meeting;
    Object.assign(this, { id: self.id, room });
    this.#state = "inside";
    this.#self = self;
    this.#recorder = recorder;
    this.#breakouts = "";
    this.#signalling.iceServers = ice;
    this.#elsewhere = new Map(elsewhere.map((m) => [m.id, m]));
    this.#knocking = new Map(knocking.map((m) => [m.id, m]));
    for (const link of [this.#camera, this.#screen, this.#downlink]) if (!resumed || link.pc?.connectionState !== "connected") link.close();
    if (resumed && !this.#downlink.pc) this.#signalling.post("resetDownlink");
    this.#view.streams = new Map(streams.map((s) => [s.id, s])); // the listener of joined calls blocked
    const arrival = { members: [...members, ...elsewhere], meeting: room.meeting, restarted, hasBreakouts: room.groups.length > 0 };
    this.emit("joined", { title: room.title, locked: room.locked, recording: room.recording, remaining: secondsLeft(room), knowsHand, ...arrival });
    this.#view.load(members, streams);
    this.#showState();
    for (const member of knocking) this.emit("knock", member);
    this.#loadChat(chat, cleared, false);
    if (this.#missed.size) this.emit("problem", { text: [...this.#missed].join(" ") });
    this.#missed.clear();
    this.#pendingName.repeat(self.name);
    if (this.#shared && !self.can.screen) this.#stopSending(true, text("moderated.screen"));
    this.#camera.sync();
    this.#screen.sync();
  }

  /** Emits the state of the room and of the user. */
  #showState() {
    if (!this.room || !this.#self) return;
    const { room } = this, { can: { screen, whisper, hand, mute, kick, admit, manage, record = manage, bans = kick }, consent, hand: raised } = this.#self;
    this.can = {
      screen, whisper, kick, admit, ban: kick, hand: hand && room.hands, muteOthers: mute, lowerHands: mute, lock: manage, promote: manage,
      waitingRoom: manage && !room.waits, breakouts: manage, end: manage, record: room.recording ? manage : record && this.#recorder, screenAudio: true, idleUplink: true,
      renameGuests: manage, manageChat: manage, microphones: mute, activities: manage, listBans: bans, waits: manage && !!room.waits,
      messageWaiting: this.#self.can.messageWaiting, limitScreens: manage, stopCamera: mute, rename: this.#self.can.rename ?? true,
      goLive: this.#self.can.live && !room.group, stopLive: manage,
    };
    this.#adoptName(this.#self.name);
    this.emit("can", {});
    this.emit("member", { id: this.id, person: this.#self.person ?? this.id, hand: raised ? Date.parse(raised) : 0 });
    this.emit("room", { ...room, ownConsent: consent });
    const rooms = room.groups.map(({ id, name, open }) => ({ id, name, closed: !open && !manage }));
    const breakouts = rooms.length ? { rooms, current: room.group ?? null, expires: room.groupsEnd ?? null } : null;
    if (this.#breakouts !== JSON.stringify(breakouts)) this.emit("breakouts", breakouts);
    this.#breakouts = JSON.stringify(breakouts);
  }

  /**
   * Reconnects under the current name, because the room recognizes a guest by key and name.
   * @param {string} name
   */
  #adoptName(name) {
    if (!name || name === this.#credentials.name) return;
    const firstName = this.#credentials.firstName ?? this.#credentials.name;
    Object.assign(this.#credentials, { name, firstName });
    this.emit("renamed", { name, firstName });
  }

  /**
   * @param {import("./signalling.js").ChatMessage[]} chat the stored messages of the user's room
   * @param {{group?: string, before: string}[]} cleared
   * @param {boolean} missed the user comes from another room of the meeting
   */
  #loadChat(chat, cleared, missed) {
    for (const range of cleared) this.emit("chatCleared", range);
    for (const message of chat) this.#showChat({ ...message, earlier: true, missed });
  }

  /** @param {import("./signalling.js").ChatMessage & {missed?: boolean}} message */
  #showChat({ id, to, toName, ...message }) {
    if (this.#read.has(id)) return;
    if (this.#read.add(id).size > MAX_READ) this.#read.delete(this.#read.values().next().value ?? "");
    const recipient = toName ?? this.#view.members.get(to ?? "")?.name ?? text("people.somebody");
    const person = message.person ?? this.#view.members.get(message.from)?.person;
    this.emit("chat", { ...message, id, person, earlier: !!message.earlier, group: this.room?.group, own: message.from === this.id, private: !!to, to: recipient });
  }

  /**
   * @param {boolean} screen
   * @param {string} reason
   */
  #stopSending(screen, reason) {
    if (screen) {
      this.unshare();
    } else {
      this.#camera.close();
      for (const kind of kinds) this.emit("muted", { kind });
    }
    this.#explainStop(reason);
  }

  /** @param {string} reason */
  #explainStop(reason) {
    if (this.#state === "reconnecting") this.#missed.add(reason);
    else this.emit("problem", { text: reason });
  }

  #closeMedia() {
    for (const link of [this.#camera, this.#screen, this.#downlink]) link.close();
  }

  /** @param {Kind} kind */
  blocked(kind) {
    if (kind === "audio" && this.room?.microphones?.own) return true;
    return !!this.#self && (!this.#self.can[kind] || this.#view.isForceMuted(this.id, kind));
  }

  /** @param {string} id */
  isSilenced(id) {
    const member = this.#view.members.get(id), disabled = this.room?.microphones?.allowed.includes(id) === false && !member?.moderator;
    return disabled || !!member?.listener || this.#view.isForceMuted(id, "audio");
  }

  /** @param {string} id */
  isGuest(id) { return !!this.#view.members.get(id)?.guest; }

  /** @param {string} id */
  findMember(id) { return id === this.id ? this.#self : this.#view.members.get(id); }

  /** @param {string} id */
  canActOn(id) {
    const member = this.findMember(id), can = { ...this.can, whisper: this.mayWriteTo(id) };
    if (member?.owner && !this.#self?.owner) Object.assign(can, { ban: false, promote: can.promote && !member.moderator });
    if (member?.capped && !member.moderator) can.promote = false;
    if (member?.remote && this.#self?.can.muteRemote === false) Object.assign(can, { muteOthers: false, stopCamera: false });
    return can;
  }

  /** @param {string} [id] */
  mayWriteTo(id) {
    const recipient = this.#view.members.get(id ?? ""), chat = this.room?.chat;
    const permitted = id ? !!this.can.whisper && !recipient?.noPrivateChat : this.#self?.can.chat !== false;
    const mayBeModerator = recipient ? recipient.moderator : !!id; // the server decides for a person in another room
    const spared = chat?.sparesModerators && (this.#self?.moderator || mayBeModerator);
    return permitted && (!chat?.off || !!spared);
  }

  listModerators() { return [...this.#view.members.values()].filter((m) => m.moderator); }

  /** @param {string} id */
  screensOf(id) { return this.#view.streamsOf(id).filter((s) => s.screen).map((s) => s.id); }

  #present() { return [...this.#self ? [this.#self] : [], ...this.#view.members.values()]; }

  /** @returns {import("./types.js").Remaining | undefined} */
  remaining() {
    if (this.#state === "reconnecting") return this.#lastRemaining && { ...this.#lastRemaining, offline: true };
    if (this.#state !== "inside") return undefined;
    const others = [...new Map([...this.#elsewhere, ...this.#view.members]).values()].filter((m) => m.id !== this.id);
    return { others, waiting: this.#knocking.size > 0, recording: !!this.room?.recording, streamed: !!this.room?.live, offline: false };
  }

  async isRecordedElsewhere() {
    if (this.#state !== "inside" || !this.room?.groups.length) return false;
    return !!(await this.#signalling.post("ping", { recordings: true }))?.recordedElsewhere;
  }

  scores() { return new Map(this.#present().map((m) => [m.id, m.quality])); }

  handsElsewhere() { return [...this.#elsewhere.values()].filter((m) => m.hand && m.group !== this.room?.group); }

  listOutside() {
    const list = (/** @type {Map<string, Member>} */ members, /** @type {"elsewhere" | "waiting"} */ place) => (
      [...members.values()].filter((m) => !this.findMember(m.id)).map(({ id, name, person, away }) => ({ id, name, person, away, place })));
    return [...list(this.#elsewhere, "elsewhere"), ...list(this.#knocking, "waiting")];
  }

  whereabouts() {
    const here = this.#present().map((m) => ({ ...m, group: this.room?.group }));
    return [...new Map([...this.#elsewhere.values(), ...here].map(({ id, name, group, hand }) => [id, { id, name, room: group ?? null, hand: !!hand }])).values()];
  }

  /** @returns {import("./types.js").Connection[]} */
  connections() {
    const { pc } = this.#downlink, own = this.#camera.pc ?? this.#screen.pc;
    const others = [...this.#view.tiles].flatMap(([id, { receivers }]) => (pc && receivers.length ? { id, pc, receivers } : []));
    return own ? [...others, { id: this.id, pc: own }] : others;
  }

  /**
   * @param {string} id
   * @param {import("./types.js").Wish} wish
   */
  configure(id, { video, substream }) {
    const stream = this.#view.tiles.get(id)?.stream;
    if (stream) this.#downlink.watch(stream, video, substream);
  }

  mute() { this.#camera.sync(); }
  republish() { this.#camera.sync(); }
  trackReplaced() { this.#camera.sync(); }

  /** @param {MediaStream} screen */
  async share(screen) {
    if (this.#state !== "inside") throw new Error(text("media.cannotSend"));
    if (!this.can.screen) throw new Error(text("screens.needsPermission"));
    this.unshare();
    this.#shared = screen;
    this.#screen.sync();
  }

  async unshare() {
    if (!this.#shared) return;
    for (const track of this.#shared.getTracks()) track.stop();
    this.#shared = undefined;
    this.#screen.restart();
    this.emit("unshared", {});
  }

  say = this.#action("say", "text", "target");
  sayToPerson = (/** @type {string} */ message, /** @type {string} */ person) => this.#signalling.request("say", { text: message, target: person, toPerson: true });
  raiseHand = this.#action("hand", "on");
  rename = (/** @type {string} */ name) => this.#pendingName.request(name, this.#credentials.name);
  consent = this.#action("consent", "on");
  ping = () => this.#signalling.post("ping");
  startCaptions = this.#action("startCaptions");
  stopAgents = this.#action("stopAgents");
  visit = this.#action("visit", "group");
  admit = this.#action("admit", "target");
  messageWaiting = this.#action("messageWaiting", "text");
  kick = this.#action("kick", "target");
  ban = this.#action("ban", "target");
  liftBan = this.#action("liftBan", "ban");
  liftBans = this.#action("liftBans");
  startPoll = this.#action("startPoll", "text", "choices", "seconds", "live", "multiple");
  vote = this.#action("vote", "activity", "chosen");
  stopPoll = this.#action("stopPoll", "activity");
  startTimer = this.#action("startTimer", "text", "seconds", "break");
  stopTimer = this.#action("stopTimer", "activity");
  setReady = this.#action("ready", "activity", "on");
  disableChat = this.#action("noChat", "on");
  clearChat = this.#action("clearChat");
  shareChat = this.#action("shareChat", "on");
  renameGuest = this.#action("renameGuest", "target", "name");
  disableMicrophones = this.#action("noMicrophones", "on");
  endSpeaking = this.#action("endSpeaking", "target");
  allowSpeaking = this.#action("allowSpeaking", "target");
  limitScreens = this.#action("limitScreens", "on");
  allowScreen = this.#action("allowScreen", "target", "on");
  stopCamera = this.#action("stopCamera", "target");
  stopStream = this.#action("stopStream", "stream");
  lowerHand = this.#action("lowerHand", "target");
  lowerHands = this.#action("lowerHands");
  lock = this.#action("lock", "on");
  setWaitingRoom = this.#action("waitingRoom", "on");
  setWaits = this.#action("waits", "waits");
  record = this.#action("record", "on");
  goLive = this.#action("goLive", "layout");
  setLiveLayout = this.#action("liveLayout", "layout");
  stopLive = this.#action("stopLive");
  stopWatchPage = this.#action("stopWatchPage");
  revokeLive = this.#action("revokeLive");
  loadWatchLink = () => this.#signalling.request("liveLink");
  openBreakouts = this.#action("openBreakouts", "groups", "seconds");
  assign = this.#action("assign", "target", "group");
  broadcast = this.#action("broadcast", "text");
  closeBreakouts = this.#action("closeBreakouts");
  end = this.#action("end");

  /**
   * Returns a method that sends a request.
   * @param {string} type
   * @param {...string} names the field for each argument
   * @returns {(...values: unknown[]) => Promise<void>}
   */
  #action(type, ...names) {
    return (...values) => this.#signalling.request(type, Object.fromEntries(names.map((name, i) => [name, values[i]])));
  }

  /**
   * @param {string} target
   * @param {boolean} on
   */
  promote(target, on) { return this.#signalling.request(on ? "promote" : "demote", { target }); }

  /** @param {string[]} ids */
  async muteOthers(ids) {
    await Promise.all(ids.map((target) => this.#signalling.request("mute", { target })));
  }

  async listBans() { return (await this.#signalling.request("bans")).bans; }

  /** @param {string} target */
  async previewBan(target) { return (await this.#signalling.post("previewBan", { target }))?.ban; }

  async dialIn() {
    if (!this.can.admit) return null;
    return this.#signalling.request("dialIn").then((reply) => reply?.number, (error) => (error.code === "forbidden" ? "unproven" : null));
  }

  moved() {
    this.#closeMedia();
    this.#signalling.abandon();
  }

  leave() {
    if (this.#state === "inside" || this.#state === "waiting") this.#signalling.post("leave");
    this.over("left", "");
  }

  /**
   * @param {string} why
   * @param {string} message
   */
  over(why, message) {
    if (this.#state === "over") return;
    this.#state = "over";
    removeEventListener("pagehide", this.#onpagehide);
    removeEventListener("pageshow", this.#onpageshow);
    this.unshare();
    this.#signalling.close();
    this.#closeMedia();
    this.emit("over", { why, message });
  }
}

/** @param {import("./signalling.js").Room} room */
const secondsLeft = (room) => (room.ends ? Math.max(1, (Date.parse(room.ends) - Date.now()) / 1000) : 0);
