// The site's totals, and the choice of the rooms that the list shows.

import { $, el } from "./common.js";
import { compareRooms, countWaiting, isEmpty } from "./overview.js";

/** @typedef {import("./overview.js").Room} Room */

const maxEmpty = 50; // rooms, until the operator requests all

let showsAll = false;

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ ($(id));

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/**
 * @param {Room[]} rooms
 * @param {boolean} live the event stream is connected, and has sent all rooms
 */
export function showTotals(rooms, live) {
  const people = rooms.flatMap((r) => r.participants ?? []);
  const bound = rooms.some(lacksParticipants) ? "≥ " : "";
  /** @type {Map<string, number>} */
  const byDialect = new Map();
  for (const p of people) byDialect.set(p.dialect, (byDialect.get(p.dialect) ?? 0) + 1);
  const list = [
    ["Rooms", rooms.length], ["Participants", sum(rooms.map((r) => r.members))], ["Waiting", sum(rooms.map(countWaiting))],
    ["Streams", bound + sum(people.map((p) => p.streams.length))], ...[...byDialect].sort().map(([name, n]) => [name, bound + n]),
  ];
  byId("totals").replaceChildren(...list.map(([title, n]) => el("div", {}, el("dt", {}, title), el("dd", {}, live ? String(n) : "–"))));
}

/** @param {Room} room */
const lacksParticipants = (room) => !!room.unwatched && !isEmpty(room);

/**
 * Returns the rooms to list, in their order, and reports the omissions above the list.
 * @param {Room[]} rooms
 * @param {() => void} draw
 */
export function selectRooms(rooms, draw) {
  const omitted = showsAll ? 0 : Math.max(0, rooms.filter(isEmpty).length - maxEmpty), partial = rooms.filter(lacksParticipants).length;
  byId("omitted").hidden = omitted === 0;
  byId("omitted-count").textContent = `${omitted} empty ${omitted === 1 ? "room is" : "rooms are"} not shown.`;
  byId("show-omitted").onclick = () => {
    showsAll = true;
    draw();
  };
  byId("unwatched").hidden = partial === 0;
  byId("unwatched-count").textContent = `${partial} ${partial === 1 ? "room" : "rooms"}`;
  return rooms.toSorted(compareRooms).slice(0, rooms.length - omitted);
}
