// The site's rooms, as the event stream reports them.

import { note } from "./log.js";

/**
 * @typedef {{id: string, owner: string, source: string, audio: string, video: string}} Stream
 * @typedef {{up: number, down: number, relay: number}} Loss in percent
 */

/**
 * @typedef {object} Participant
 * @property {string} id
 * @property {string} name
 * @property {string} dialect
 * @property {string} role
 * @property {string} kind
 * @property {string} joined
 * @property {Stream[]} streams
 * @property {boolean} waiting
 * @property {boolean} talking
 * @property {boolean} hand
 * @property {boolean} away
 * @property {boolean} [near_ban]
 * @property {string} [from]
 * @property {string} [group]
 * @property {number} [players]
 * @property {string[]} [force_muted]
 * @property {string} [node] like the following, only from GET rooms/{room}
 * @property {Loss} [loss_percent]
 * @property {number} [round_trip_ms]
 * @property {boolean} [unreached]
 */

/**
 * @typedef {object} Room
 * @property {string} id
 * @property {string} title
 * @property {number} members
 * @property {number} max
 * @property {string[]} secured the roles that have a password
 * @property {Participant[]} participants
 * @property {boolean} [unwatched] the event stream reports only the numbers of its participants
 * @property {number} [waiting] with unwatched
 * @property {string} [node]
 * @property {{user?: string, name?: string, mail?: string}} [owner]
 * @property {string} [requires]
 * @property {string} [password_gap]
 * @property {Record<string, string>} [breakout_rooms]
 * @property {boolean} [locked]
 * @property {boolean} [waiting_room]
 * @property {boolean} [recording]
 * @property {boolean} [streaming]
 * @property {boolean} [stopped]
 * @property {boolean} [defined]
 * @property {boolean} [deletable]
 * @property {boolean} [configured]
 * @property {boolean} [name_hidden]
 */

/**
 * @typedef {object} SiteEvent each kind has only some of the members
 * @property {string} room
 * @property {Room} is
 * @property {Participant} participant
 * @property {Stream} stream
 * @property {{server: string, theirs: string, state: string, error?: string}} peering
 * @property {string} id
 * @property {boolean} on
 * @property {string} [reason]
 * @property {boolean} [banned]
 * @property {import("./nodes-text.js").Unanswered[]} [unanswered]
 */

const maxLabel = 80; // characters of a title in a message

export const site = {
  /** @type {Map<string, Room>} */
  rooms: new Map(),
  /** @type {import("./nodes-text.js").Unanswered[]} */
  unanswered: [],
  /** A stream has sent all rooms. */
  loaded: false,
};

/** @type {Set<string> | null} the rooms of the previous stream that the current one has not sent yet */
let unconfirmed = null;
/** @type {((kind: string, room?: string) => void)[]} */
const listeners = [];

/** @param {(kind: string, room?: string) => void} listener is called without a room if all rooms may have changed */
export const onSiteChange = (listener) => listeners.push(listener);

/** @param {{name: string}} participant */
export const nameOf = ({ name }) => name || "(no name)";

/** @param {Room} room */
export const titleOf = (room) => room.title || room.id;

/** @param {Room} room */
export const ownerOf = ({ owner }) => owner?.name || owner?.mail || owner?.user || "";

/** @param {string} id */
export const isGeneratedName = (id) => /^[\da-f-]{36}$/.test(id);

/**
 * Returns the text by which messages name a room.
 * @param {string} id
 * @param {string} [title] by default that of the running room
 */
export function labelOf(id, title) {
  title ||= site.rooms.get(id)?.title;
  if (!title || title === id) return id;
  const short = title.length > maxLabel ? title.slice(0, maxLabel) + "…" : title;
  return isGeneratedName(id) ? short : `${short} (${id})`;
}

/** @param {Room} room */
export const countWaiting = (room) => room.unwatched ? room.waiting ?? 0 : room.participants.filter((p) => p.waiting).length;

/** @param {Room} room */
export const isOccupied = (room) => room.members > 0 || countWaiting(room) > 0;

/**
 * Reports whether a node has failed to respond. One of an older version still reports its rooms.
 * @param {string} [name]
 */
export const isSilent = (name) => site.unanswered.some((u) => u.node === name && u.reason !== "old_version");

/**
 * @param {Room} room
 * @param {string} id
 */
const findParticipant = (room, id) => room.participants.find((p) => p.id === id);

/** @type {Record<string, (e: SiteEvent) => void>} */
const siteHandlers = {
  ready() {
    for (const id of unconfirmed ?? []) site.rooms.delete(id);
    unconfirmed = null;
    site.loaded = true;
  },
  tick(e) { site.unanswered = e.unanswered ?? []; },
  room(e) {
    const was = site.rooms.get(e.room);
    site.rooms.set(e.room, { ...e.is, participants: e.is.participants ?? [] });
    unconfirmed?.delete(e.room);
    if (!unconfirmed && Boolean(was && !was.stopped) !== !e.is.stopped) note(`${labelOf(e.room)} is ${e.is.stopped ? "closed" : "open"}`);
  },
  peering({ room, peering: p }) { note(`${labelOf(room)} and ${p.theirs} on ${p.server}: ${p.state}${p.error ? ": " + p.error : ""}`); },
  unpeered({ room, peering: p }) { note(`${labelOf(room)} and ${p.theirs} on ${p.server} are no longer federated`); },
};

/** @type {Record<string, (e: SiteEvent, room: Room) => void>} */
const roomHandlers = {
  closed(e) {
    note(`${labelOf(e.room)} is closed${e.reason ? ": " + e.reason : ""}`);
    site.rooms.delete(e.room);
  },
  changed(e, { participants, unwatched, waiting }) { site.rooms.set(e.room, { ...e.is, participants, unwatched, waiting }); },
  joined({ participant }, room) {
    room.participants = room.participants.filter((p) => p.id !== participant.id).concat(participant);
    note(`${nameOf(participant)} ${participant.waiting ? "is waiting for" : "joined"} ${labelOf(room.id)} (${participant.dialect})`);
  },
  participant({ participant }, room) {
    room.participants = room.participants.map((p) => p.id === participant.id ? { ...participant, streams: p.streams, waiting: p.waiting } : p);
  },
  left(e, room) {
    const gone = findParticipant(room, e.id);
    if (!gone || e.reason === "waited" && !gone.waiting) return;
    room.participants = room.participants.filter((p) => p !== gone);
    if (e.reason === "waited") note(`${nameOf(gone)} no longer waits for ${labelOf(room.id)}`);
    else note(`${nameOf(gone)} left ${labelOf(room.id)}: ${e.banned ? "banned" : e.reason}`);
  },
  stream({ stream }, room) {
    const owner = findParticipant(room, stream.owner);
    if (owner) owner.streams = owner.streams.filter((s) => s.id !== stream.id).concat(stream);
  },
  unpublished({ stream }, room) {
    const owner = findParticipant(room, stream.owner);
    if (owner) owner.streams = owner.streams.filter((s) => s.id !== stream.id);
  },
  talking(e, room) { Object.assign(findParticipant(room, e.id) ?? {}, { talking: e.on }); },
  recording(e, room) { room.recording = e.on; },
};

/**
 * @param {string} kind
 * @param {SiteEvent} e
 */
export function applyEvent(kind, e) {
  if (kind === "tick" && JSON.stringify(e.unanswered ?? []) === JSON.stringify(site.unanswered)) return;
  const known = site.rooms.get(e.room);
  if (known) roomHandlers[kind]?.(e, known);
  siteHandlers[kind]?.(e);
  const room = site.rooms.get(e.room);
  if (room && !room.unwatched && !room.stopped) room.members = room.participants.filter((p) => !p.waiting).length;
  for (const listener of listeners) listener(kind, e.room);
}

/** Starts a stream. The known rooms stay until it has sent all rooms. */
export function startSnapshot() {
  unconfirmed = new Set(site.rooms.keys());
}

export function clearSite() {
  Object.assign(site, { rooms: new Map(), unanswered: [], loaded: false });
  for (const listener of listeners) listener("cleared");
}
