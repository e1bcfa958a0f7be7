// A small k3k client. It does what the web client of that system does: a ticket
// over REST, then JSON in name spaces over one WebSocket, one connection for what
// it sends and one for each media session that it gets.

import { text as tr } from "./texts.js";
import { Emitter, Socket, Trouble, WAITS, socketURL } from "./wire.js";
import { Rest } from "./k3krest.js";
import { Media, sorts } from "./k3kmedia.js";

const SUBPROTOCOL = "opentalk-signaling-json-v1.0";
const PATIENCE = 10000; // ms until the answer to the join is given up
const TRIES = 20; // to come back; a server notices that somebody has vanished after half a minute

// Close codes after which the web client comes back (1006: there was none).
const passing = new Set([1001, 1005, 1006, 1007, 1012, 1013]);

const refusals = {
  participant_limit_reached: tr("refused.full"),
  chat_disabled: tr("chat.undelivered"),
  target_is_room_owner: tr("refused.owner"),
  permission_denied: tr("refused.permission"),
  insufficient_permissions: tr("refused.moderatorsOnly"),
};

// Clients that have no word for a screen send it as one more participant, and call
// it so.
const onlyScreen = (name) => name.endsWith(" (screen)");

// tileOf is the id under which the page shows somebody's screen.
const tileOf = (id, name) => (onlyScreen(name) ? id : id + "#screen");

export class Client extends Emitter {
  maxChatBytes = 4096; // the server cuts a longer message

  dialect = "k3k";
  can = { kick: false, lock: false, screen: true, secret: false, admit: false, whisper: true, hand: true, releaseCamera: true };
  group = null; // the breakout room to join; null: the main room
  modules = [];

  constructor({ path, frames, room, invite, name, password, stream, attendanceKey, roomID, create = true }) {
    super();
    Object.assign(this, { path, frames, room, invite, name, password: password || "", stream, create });
    this.rest = new Rest(path, frames, attendanceKey);
    if (invite && roomID) this.place = { id: roomID, code: invite };
    this.members = new Map(); // id → {name}
    this.media = new Media(this);
    this.waiting = new Map(); // id → name, of those in the waiting room
    this.read = new Set(); // ids of messages
    this.ice = [];
  }

  async join() {
    try {
      await this.#enter();
    } catch (e) {
      this.#quit();
      throw e;
    }
  }

  // enter gets a ticket and joins with it. Who has been here before stays who it
  // was, if the server still knows.
  async #enter() {
    const { ticket, resumption, room, ice } = await this.#start().catch((e) => {
      if (e.code !== "breakout") throw e;
      this.group = null; // the breakout room was closed meanwhile
      return this.#start();
    });
    Object.assign(this, { resumption, place: room, ice });
    this.#check();
    const socket = this.socket = await Socket.open(socketURL(this.path + "signaling"), ["ticket#" + ticket, SUBPROTOCOL], this.frames);
    try {
      await new Promise((resolve, reject) => {
        this.entry = { resolve, reject };
        this.#patience();
        socket.onmessage = (m) => this.#take(m);
        socket.onclose = (e) => reject(e.code === 1000 ? new Trouble("locked", tr("refused.lockedOrForbidden")) : new Trouble("unreachable", tr("server.closedEarly")));
        this.#check();
        this.send("control", "join", { display_name: this.name, room_info: true });
      });
    } catch (e) {
      socket.close();
      throw e;
    } finally {
      clearTimeout(this.timer);
      this.entry = null;
    }
    socket.onclose = (e) => this.#lost(e.code);
  }

  async #start() {
    if (!this.invite && !this.create) return this.rest.startByName(this.room, this.password, this.resumption, this.group);
    // An invitation that has expired since the join cannot be verified again, but still lets its guest return.
    const resumes = this.invite && this.place;
    const room = resumes ? this.place : await (this.invite ? this.rest.invited(this.invite, this.password) : this.rest.room(this.room, this.password));
    const ice = await this.rest.turn(room).catch((e) => (resumes ? this.ice : Promise.reject(e)));
    return { room, ice, ...await this.rest.start(room, this.password, this.resumption, this.group) };
  }

  // check ends what somebody has thought better of.
  #check() { if (this.done) throw new Trouble("refused", tr("over.left")); }

  #patience() {
    this.timer = setTimeout(() => this.entry?.reject(new Trouble("unreachable", tr("server.noAnswer", { request: "join" }))), PATIENCE);
  }

  send(namespace, action, fields) { this.socket?.send({ namespace, payload: { action, ...fields } }); }

  #take({ namespace, payload }) {
    if (!payload || this.done) return;
    const name = namespace + "/" + payload.message;
    if (Object.hasOwn(messages, name)) messages[name](this, payload);
    else if (payload.message === "error") this.#refused(payload);
  }

  #refused(m) {
    const text = refusals[m.error];
    if (m.error === "invalid_request_offer") this.media.link(m)?.down(); // it ended while we asked
    else if (m.error === "invalid_sdp_offer") this.media.refused(tr("media.offerRejected"));
    else if (m.error === "permission_denied") this.media.refused(text, true);
    else if (text) this.emit("problem", { text });
  }

  // entered takes the answer to the join.
  entered(m) {
    if (this.id && this.id !== m.id) this.emit("gone", { id: this.id });
    this.id = m.id;
    this.modules = m.tariff?.enabled_modules || [];
    this.recordingID = m.recording?.recording_id;
    this.can.hand = m.moderation?.raise_hands_enabled !== false;
    this.role(m.role, false);
    this.can.screen = m.media.is_presenter;
    this.emit("problem", { text: "" });
    this.emit("joined", {
      id: m.id, moderator: this.can.kick, speaker: true, locked: false, title: m.event_info?.title, recording: !!this.recordingID, roomID: this.place.id,
      remaining: m.closes_at ? (Date.parse(m.closes_at) - Date.now()) / 1000 : 0,
    });
    const here = new Set(m.participants.filter((p) => !p.control.left_at).map((p) => p.id));
    for (const id of this.members.keys()) if (!here.has(id)) this.gone(id);
    this.inside = true;
    for (const p of m.participants) this.members.set(p.id, { name: p.control.display_name }); // Media needs their number
    for (const p of m.participants) this.know(p);
    this.breakoutsAre(m.breakout || null);
    for (const line of m.chat.room_history.toReversed()) this.said(line);
    this.waiting.clear();
    for (const p of m.moderation?.waiting_room_participants || []) this.knocks(p.id, p.control.display_name);
    this.media.publish("video", this.stream);
    this.entry?.resolve();
  }

  // wait: somebody has to let us in, which may take long.
  wait() {
    clearTimeout(this.timer);
    this.#out(); // who was inside is not any more
    for (const id of [...this.members.keys()]) this.gone(id);
    this.emit("waiting", {});
  }

  // breakoutsAre takes the breakout rooms of join_success or started, or null when they have closed.
  breakoutsAre(state) {
    if (state?.current !== undefined) this.group = state.current;
    this.emit("breakouts", state && { current: this.group, ...state });
    if (!state && this.group) this.visit(null);
  }

  // visit joins a breakout room, or with null the main room, with a new ticket and the same participant ID.
  async visit(group) {
    this.group = group;
    if (!this.inside) return; // a reconnect is running
    this.#out();
    this.socket.close();
    for (const id of [...this.members.keys()]) this.gone(id);
    await this.#comeBack(0);
  }

  recordingIs(id) {
    this.recordingID = id;
    this.emit("recording", { on: !!id });
  }

  handsAre(allowed) {
    this.can.hand = allowed;
    this.emit("can", {});
    if (!allowed) this.emit("member", { id: this.id, hand: false });
  }

  goIn() {
    this.send("control", "enter_room", {});
    this.#patience();
  }

  role(role, tell = true) {
    const moderator = role === "moderator";
    for (const action of ["kick", "admit", "lock", "muteOthers", "muteInOneRequest", "promote", "lowerHands", "waitingRoom"]) this.can[action] = moderator;
    this.can.record = moderator && this.modules.includes("recording");
    this.can.breakouts = moderator && this.modules.includes("breakout");
    if (tell && moderator) this.emit("problem", { text: tr("moderated.promoted") });
    if (tell) this.emit("can", {});
  }

  // know takes what is told of somebody, which is always all of it.
  know(p) {
    const name = p.control.display_name || tr("people.noName");
    if (p.control.left_at) { // what they said may be in the history
      this.members.set(p.id, { name });
      return;
    }
    const { id, media = {} } = p;
    this.members.set(id, { name });
    this.emit("member", {
      id, name, screen: onlyScreen(name), moderator: p.control.role === "moderator",
      audioMuted: !media.video?.audio, videoMuted: !(media.video || onlyScreen(name) && media.screen)?.video,
      hand: p.control.hand_is_up && Date.parse(p.control.hand_updated_at),
    });
    const tile = tileOf(id, name);
    if (tile !== id) this.emit(media.screen ? "member" : "gone", { id: tile, name: name + " (screen)", screen: true });
    if (media.video) this.media.follow({ who: id, sort: "video", shown: id, audible: media.video.audio });
    else this.media.unfollow(id, "video");
    if (media.screen) this.media.follow({ who: id, sort: "screen", shown: tile, audible: media.screen.audio });
    else this.media.unfollow(id, "screen");
  }

  gone(id) {
    const m = this.members.get(id);
    if (!m) return;
    this.members.delete(id);
    for (const sort of sorts) this.media.unfollow(id, sort);
    for (const tile of [id, tileOf(id, m.name)]) this.media.wishes.delete(tile);
    this.emit("gone", { id: tileOf(id, m.name) });
    this.emit("gone", { id });
  }

  knocks(id, name) {
    this.waiting.set(id, name);
    this.emit("knock", { id, name });
  }

  knocked(id) {
    if (this.waiting.delete(id)) this.emit("knock", { id, gone: true });
  }

  talks(id) {
    if (this.focus) this.emit("member", { id: this.focus, talking: false });
    this.focus = id;
    if (id) this.emit("member", { id, talking: true });
  }

  said({ id, source, content, scope, target, notice, timestamp }) {
    if (this.read.has(id)) return; // before the connection was lost
    this.read.add(id);
    if (notice) { // of the server, which is a participant only for those who have no chat
      this.gone(source);
      this.emit("notice", { text: content });
      return;
    }
    const own = source === this.id;
    this.emit("chat", {
      from: source, name: own ? this.name : this.label(source), text: content, own, private: scope === "private", to: target && this.label(target),
      at: timestamp,
    });
  }

  label(id) { return this.members.get(id)?.name || tr("people.somebody"); }

  // asked: a moderator wants us to be quiet. Clients of this protocol obey.
  asked(issuer) {
    this.emit("muted", { kind: "audio" });
    this.emit("problem", { text: tr("moderated.askedToMute", { name: this.label(issuer) }) });
  }

  presents(on) {
    this.can.screen = on;
    this.emit("can", {});
  }

  // say shows nothing: the server tells us, too, what we have said.
  async say(text, to) { this.send("chat", "send_message", { ...(to ? { scope: "private", target: to } : { scope: "global" }), content: text }); }

  async raiseHand(on) {
    this.send("control", on ? "raise_hand" : "lower_hand");
    this.emit("member", { id: this.id, hand: on }); // the sender gets no update
  }

  async lowerHands() {
    this.send("moderation", "reset_raised_hands");
    this.emit("member", { id: this.id, hand: false });
  }

  async muteOthers(ids) { this.send("media", "moderator_mute", { targets: ids, force: true }); }

  async promote(id, on) { this.send("control", on ? "grant_moderator_role" : "revoke_moderator_role", { target: id }); }

  async lock(on) { this.send("moderation", on ? "lock_room" : "unlock_room"); }

  async setWaitingRoom(on) { this.send("moderation", on ? "enable_waiting_room" : "disable_waiting_room"); }

  async record(on) { this.send("recording", on ? "start" : "stop", on ? {} : { recording_id: this.recordingID }); }

  async consent(yes) { this.send("recording", "set_consent", { consent: yes }); }

  async openBreakouts(rooms, seconds) { this.send("breakout", "start", { strategy: "manual", rooms, ...(seconds && { duration: seconds }) }); }

  async closeBreakouts() { this.send("breakout", "stop"); }

  // dialIn requests the room's dial-in number, which only moderators get.
  dialIn() {
    return new Promise((resolve) => {
      this.onDialIn = resolve;
      if (this.can.admit) this.send("moderation", "get_call_in");
      else resolve(null);
    });
  }

  // republish replaces the camera's session, because its tracks cannot be renegotiated.
  republish() {
    if (!this.inside) return;
    this.media.withdraw("video");
    this.media.publish("video", this.stream);
  }

  mute(kind, on) {
    for (const t of this.stream?.getTracks() || []) if (t.kind === kind) t.enabled = !on;
    this.media.giving.get("video")?.changed();
  }

  async kick(id) { this.send("moderation", "kick", { target: id }); }

  async admit(id) { this.send("moderation", "accept", { target: id }); }

  async share(stream) {
    this.media.withdraw("screen");
    this.media.publish("screen", stream);
  }

  async unshare() { this.media.withdraw("screen"); }

  restart(id) { this.media.restart(id); }

  configure(id, wish) { this.media.configure(id, wish); }

  connections() { return this.media.connections(); }

  // lost: the socket is closed, and not by us.
  #lost(code) {
    if (this.done) return;
    if (!passing.has(code)) {
      this.over(code === 1000 ? "time" : "lost", tr("over.ended"));
      return;
    }
    this.emit("disconnected", {});
    this.emit("problem", { text: WAITS, lasting: true });
    this.emit("interrupted", {});
    this.#out();
    this.#comeBack();
  }

  async #comeBack(delay = 200) {
    for (let wait = delay, tries = 0; tries < TRIES && !this.done; tries++, wait = Math.min(wait + 500, 5000)) {
      await new Promise((r) => setTimeout(r, wait));
      if (this.done) return;
      try {
        await this.#enter();
        return;
      } catch (e) {
        if (e.code !== "unreachable" && e.code !== "running") {
          this.over("lost", e.message);
          return;
        }
      }
    }
    this.over("lost", tr("server.lost"));
  }

  // moved: the browser has another network.
  moved() { this.socket.cut(); }

  // out: the server has forgotten our connections.
  #out() {
    this.inside = false;
    this.media.end();
    this.talks(null);
  }

  leave() {
    for (const sort of [...this.media.giving.keys()]) this.media.withdraw(sort);
    this.over("left", "");
  }

  #quit() {
    this.done = true;
    clearTimeout(this.timer);
    this.socket?.close();
  }

  over(why, message) {
    if (this.done) return;
    this.#out();
    this.#quit();
    this.entry?.reject(new Trouble("refused", message));
    if (this.id) this.emit("over", { why, message });
  }
}

// What each message of the server does.
const messages = {
  "control/join_success": (c, m) => c.entered(m),
  "control/join_blocked": (c, m) => c.entry?.reject(new Trouble("full", refusals[m.reason] || tr("refused.unavailable"))),
  "control/joined": (c, m) => c.know(m),
  "control/update": (c, m) => c.know(m),
  "control/left": (c, m) => c.gone(m.id),
  "control/role_updated": (c, m) => c.role(m.new_role),
  "control/time_limit_quota_elapsed": (c) => c.over("time", tr("over.timeLimit")),
  "control/room_deleted": (c) => c.over("time", tr("over.closed")),
  "media/sdp_answer": (c, m) => c.media.link(m)?.answered?.(m.sdp),
  "media/sdp_offer": (c, m) => c.media.link(m)?.offered?.(m.sdp),
  "media/sdp_candidate": (c, m) => c.media.link(m)?.pc.addIceCandidate(m.candidate).catch(() => {}), // an ICE restart may have outdated it
  "media/webrtc_slow": (c) => c.emit("slow", {}),
  "media/webrtc_up": (c, m) => c.media.up(m),
  "media/webrtc_down": (c, m) => c.media.link(m)?.down(),
  "media/media_status": (c, m) => c.media.received(m),
  "media/focus_update": (c, m) => c.talks(m.focus),
  "media/request_mute": (c, m) => c.asked(m.issuer),
  "media/presenter_granted": (c) => c.presents(true),
  "media/presenter_revoked": (c) => c.presents(false),
  "chat/message_sent": (c, m) => c.said(m),
  "chat/chat_enabled": (c) => c.emit("problem", { text: "" }),
  "chat/chat_disabled": (c) => c.emit("problem", { text: tr("chat.off") }),
  "moderation/in_waiting_room": (c) => c.wait(),
  "moderation/sent_to_waiting_room": (c) => c.wait(),
  "moderation/room_info": (c, m) => c.emit("room", { title: m.title, locked: m.locked, waitingRoom: m.waiting_room, consent: m.consent, ownConsent: m.own_consent }),
  "moderation/call_in_info": (c, m) => c.onDialIn?.(m.unproven ? "unproven" : m.call_in),
  "moderation/raise_hands_enabled": (c) => c.handsAre(true),
  "moderation/raise_hands_disabled": (c) => c.handsAre(false),
  "moderation/raised_hand_reset_by_moderator": (c) => c.emit("member", { id: c.id, hand: false }),
  "recording/started": (c, m) => c.recordingIs(m.recording_id),
  "recording/stopped": (c) => c.recordingIs(undefined),
  "breakout/started": (c, m) => c.breakoutsAre(m),
  "breakout/stopped": (c) => c.breakoutsAre(null),
  "breakout/expired": (c) => c.breakoutsAre(null),
  "moderation/accepted": (c) => c.goIn(),
  "moderation/joined_waiting_room": (c, m) => c.knocks(m.id, m.control.display_name),
  "moderation/left_waiting_room": (c, m) => c.knocked(m.id),
  "moderation/kicked": (c, m) => (m.reason === "revoked" ? c.over("revoked", tr("over.revoked")) : c.over("kicked", tr(c.id ? "over.kicked" : "waiting.rejected"))),
  "moderation/banned": (c) => c.over("banned", tr("over.banned")),
  "chat/history_cleared": (c) => c.emit("chatCleared", {}),
  "moderation/session_ended": (c, m) => c.over("kicked", tr("over.endedBy", { name: c.label(m.issued_by) })),
};
