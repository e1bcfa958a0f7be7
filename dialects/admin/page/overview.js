// The headings of the room list. A long list shows one line for each room.

import { call, el, open } from "./common.js";
import { button, clip } from "./table.js";

/**
 * @typedef {object} Room
 * @property {string} id
 * @property {string} title
 * @property {number} members
 * @property {number} max
 * @property {{waiting: boolean, dialect: string, streams: unknown[]}[]} [participants]
 * @property {boolean} [unwatched] the event stream reports only the numbers of its participants
 * @property {number} [waiting] with unwatched
 * @property {{user?: string, name?: string, mail?: string}} [owner]
 */

const maxExpanded = 4; // rooms
const collator = new Intl.Collator(undefined, { numeric: true });

/** @type {Map<string, Room>} the latest list, which unlike the events has the owners and the titles of meetings */
let listed = new Map();
let loading = false;
/** @type {WeakMap<Room, boolean>} whether the operator has expanded or collapsed a room */
const chosen = new WeakMap();

/** @param {() => void} draw */
export async function loadOwners(draw) {
  if (document.hidden || !open() || loading) return;
  loading = true;
  try {
    /** @type {{rooms: Room[]}} */
    const { rooms } = await (await call("GET", "rooms?unlisted=true")).json();
    listed = new Map(rooms.map((room) => [room.id, room]));
    draw();
  } catch { /* the event stream reports a lost connection */ }
  loading = false;
}

/** @param {Room} room */
const titleOf = (room) => room.title || listed.get(room.id)?.title || room.id;

/**
 * Returns the text by which messages name a room. The name of a user's room is a UUID.
 * @param {Room} room
 */
export const labelOf = (room) => /^[\da-f-]{36}$/.test(room.id) ? titleOf(room) : room.id;

/** @param {Room} room */
export const countWaiting = (room) => room.waiting ?? room.participants?.filter((p) => p.waiting).length ?? 0;

/** @param {Room} room */
export const isEmpty = (room) => !room.participants?.length && !room.members && !room.waiting;

/**
 * Sorts the occupied rooms before the empty ones.
 * @param {Room} a
 * @param {Room} b
 */
export const compareRooms = (a, b) => Number(isEmpty(a)) - Number(isEmpty(b)) ||
  collator.compare(titleOf(a), titleOf(b)) || a.id.localeCompare(b.id);

/**
 * @param {Room} room
 * @param {number} count of all rooms
 */
export const isExpanded = (room, count) => chosen.get(room) ?? count <= maxExpanded;

/**
 * Keeps a room expanded or collapsed when an event replaces its state.
 * @param {Room} was
 * @param {Room} room
 */
export function keepExpansion(was, room) {
  const expanded = chosen.get(was);
  if (expanded !== undefined) chosen.set(room, expanded);
}

/**
 * Returns the line with a room's title, owner and numbers.
 * @param {Room} room
 * @param {HTMLElement[]} badges
 * @param {boolean} expanded
 * @param {() => void} draw
 */
export function buildSummary(room, badges, expanded, draw) {
  const owner = listed.get(room.id)?.owner, waiting = countWaiting(room);
  const toggle = button("", () => {
    chosen.set(room, !expanded);
    draw();
  }, "toggle");
  toggle.setAttribute("aria-expanded", String(expanded));
  toggle.append(clip(titleOf(room)));
  return el("header", { className: "summary" }, el("h3", {}, toggle),
    el("span", { className: "owner", title: [owner?.mail, owner?.user].filter(Boolean).join(", ") }, owner?.name || owner?.mail || owner?.user || ""),
    el("span", { className: "count" }, `${room.members}${room.max ? " of " + room.max : ""} inside`),
    el("strong", { className: "count" }, waiting ? `${waiting} waiting` : ""),
    el("span", { className: "flags" }, ...badges));
}
