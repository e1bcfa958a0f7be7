// The REST half of the k3k dialect: how somebody who knows the name of a room gets
// a ticket for its signalling.

import { markAsTest } from "./testmark.js";
import { text as tr } from "./texts.js";
import { Trouble } from "./wire.js";

const PATIENCE = 10000; // ms until an answer is given up

// What the codes of refusals mean for people. What is not here is said in the
// server's own words.
const refusals = {
  wrong_room_password: ["password", tr("refused.password")],
  banned_from_room: ["banned", tr("refused.banned")],
  not_found: ["missing", tr("refused.missing")],
  conflict: ["full", tr("refused.full")],
  forbidden: ["refused", tr("refused.forbidden")],
  too_many_requests: ["refused", tr("refused.tooMany")],
  service_unavailable: ["unreachable", tr("refused.unavailable")],
  no_breakout_rooms: ["breakout", tr("breakout.closed")],
  invalid_breakout_room_id: ["breakout", tr("breakout.closed")],
  session_running: ["running", tr("refused.running")],
};

export class Rest {
  constructor(path, frames, key) {
    Object.assign(this, { path, frames, key });
  }

  // call makes a request and shows it, and what is answered, among the frames. It
  // resolves with the document, or null where the answer is empty.
  async call(method, what, body, bearer, scheme = "Bearer") {
    const title = `${method} v1/${what.replace(/[0-9a-f-]{36}/g, "…")}`;
    const text = body === undefined ? "" : JSON.stringify(body);
    this.frames.add("out", "http", text, title);
    const headers = {};
    if (text) headers["Content-Type"] = "application/json";
    if (bearer) headers.Authorization = scheme + " " + bearer;
    let response, answer;
    try {
      response = await fetch(markAsTest(this.path + "v1/" + what), {
        method, headers, body: text || undefined, signal: AbortSignal.timeout(PATIENCE), cache: "no-store",
      });
      answer = await response.text();
    } catch (e) {
      this.frames.add("note", "http", `${title}: ${e.message}`);
      throw new Trouble("unreachable", tr("server.unreachable"));
    }
    this.frames.add("in", "http", answer, `${response.status} ${title}`);
    let doc = null;
    try { doc = JSON.parse(answer); } catch { /* empty, or not for us */ }
    if (response.ok) return doc;
    throw refused(response.status, doc);
  }

  // room finds a room by its name, which opens it where there is none and the
  // server allows that. With the password, then, if one is given.
  async room(name, password) {
    const found = await this.call("POST", "names", password ? { name, password } : { name });
    return this.invited(found.invite_code, password);
  }

  // invited finds the room of an invitation.
  async invited(code, password) {
    const { room_id, password_required } = await this.call("POST", "invite/verify", { invite_code: code });
    if (password_required && !password) throw new Trouble("password", tr("refused.needsPassword"));
    return { id: room_id, code };
  }

  // start gets a ticket. The old resumption token keeps a participant what it was.
  start(room, password, resumption, group) {
    return this.call("POST", `rooms/${room.id}/start_invited`, {
      invite_code: room.code, breakout_room: group, attendance_key: this.key, ...(password && { password }), ...(resumption && { resumption }),
    });
  }

  // turn lists what helps to get through firewalls, as a browser wants it.
  async turn(room) {
    const list = await this.call("GET", "turn", undefined, room.code);
    return iceServers(list);
  }

  // startByName gets a ticket for an existing room with one request, which is Dragoman's extension.
  async startByName(name, password, resumption, group) {
    const r = await this.call("POST", "names/start", { name, breakout_room: group, attendance_key: this.key, ...(password && { password }), ...(resumption && { resumption }) });
    return { ticket: r.ticket, resumption: r.resumption, room: { id: r.room_id, code: r.invite_code }, ice: iceServers(r.turn) };
  }
}

const iceServers = (list) => (list || []).map((s) => ({ urls: s.uris, username: s.username, credential: s.password }));

// refused is the trouble behind a status and the body of an error. The layer of
// permissions answers without a body.
function refused(status, doc) {
  const code = doc?.code || { 403: "forbidden", 404: "not_found", 429: "too_many_requests" }[status] || status > 501 && "service_unavailable";
  if (refusals[code]) return new Trouble(...refusals[code]);
  const field = doc?.errors?.[0];
  return new Trouble("refused", tr("refused.other", { reason: field?.message || doc?.message || status }));
}
