// The list of rooms, the site's totals, and the form that creates a room.

import { act, onSubmit } from "./actions.js";
import { el } from "./common.js";
import { connection } from "./connection.js";
import { describeUnanswered } from "./nodes-text.js";
import { Pager, matcher } from "./pager.js";
import { throttle } from "./poll.js";
import { buildRoomBadges } from "./room-badges.js";
import { currentView, roomLink } from "./router.js";
import { countWaiting, isGeneratedName, isOccupied, isSilent, onSiteChange, ownerOf, site, titleOf } from "./site.js";
import { byId, cell, clip, keyedRow, show } from "./table.js";
import { update } from "./update.js";

/** @import {Room} from "./site.js" */

const pageSize = 50;
const { compare } = new Intl.Collator(undefined, { numeric: true });

/**
 * Sorts empty texts last.
 * @param {string} a
 * @param {string} b
 */
const compareOptional = (a, b) => Number(!a) - Number(!b) || compare(a, b);

/** @type {Record<string, (a: Room, b: Room) => number>} rooms that are equal are sorted by title */
const orders = {
  "Occupied first": (a, b) => Number(isOccupied(b)) - Number(isOccupied(a)),
  "By title": () => 0,
  "By participants": (a, b) => b.members - a.members,
  "By waiting": (a, b) => countWaiting(b) - countWaiting(a),
  "By owner": (a, b) => compareOptional(ownerOf(a), ownerOf(b)),
  "By node": (a, b) => compareOptional(a.node ?? "", b.node ?? ""),
};

const redraw = throttle(draw);
const pager = new Pager("rooms-pager", pageSize, redraw);

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/** @param {Room[]} rooms */
function drawTotals(rooms) {
  const people = rooms.flatMap((r) => r.participants), partial = rooms.filter((r) => r.unwatched && isOccupied(r)).length;
  const bound = partial ? "≥ " : "";
  /** @type {Map<string, number>} */
  const byDialect = new Map();
  for (const p of people) byDialect.set(p.dialect, (byDialect.get(p.dialect) ?? 0) + 1);
  const list = [
    ["Rooms", rooms.length], ["Participants", sum(rooms.map((r) => r.members))], ["Waiting", sum(rooms.map(countWaiting))],
    ["Streams", bound + sum(people.map((p) => p.streams.length))], ...[...byDialect].sort().map(([name, n]) => [name, bound + n]),
  ];
  update("totals", ...list.map(([title, n]) => el("div", {}, el("dt", {}, title), el("dd", {}, site.loaded ? String(n) : "–"))));
  const searching = partial > 0 && byId("rooms-search").value !== "";
  update("unwatched", searching && `The search does not cover the participants of ${partial} ${partial === 1 ? "room" : "rooms"}. A room's page lists them.`);
}

/** @param {Room} room */
function buildRow(room) {
  const { id, owner } = room, waiting = countWaiting(room), showsName = titleOf(room) !== id && !isGeneratedName(id);
  const row = keyedRow(id,
    el("td", { className: "name" }, el("a", { href: roomLink(id) }, clip(titleOf(room))), showsName ? el("code", { title: id }, id) : null),
    el("td", { className: "optional", title: [owner?.mail, owner?.user].filter(Boolean).join(", ") }, ownerOf(room) || null),
    el("td", { className: "optional" }, room.node),
    cell(`${room.members}${room.max ? " of " + room.max : ""} inside`, "number"),
    el("td", { className: "number optional waiting" }, waiting ? `${waiting} waiting` : null),
    el("td", { className: "flags optional" }, ...buildRoomBadges(room)));
  row.toggleAttribute("data-stale", isSilent(room.node));
  return row;
}

/** @param {Room} room */
const searchTexts = (room) => [room.id, room.title, room.node, ...Object.values(room.owner ?? {}), ...room.participants.map((p) => p.name)];

function draw() {
  if (currentView() !== "rooms") return;
  const all = [...site.rooms.values()], matches = matcher(byId("rooms-search").value), order = orders[byId("rooms-sort").value];
  const found = all.filter((room) => matches(() => searchTexts(room)))
    .sort((a, b) => order(a, b) || compare(titleOf(a), titleOf(b)) || compare(a.id, b.id));
  const empty = !site.loaded ? "Loading…" : all.length ? "No room matches the search." : "There are no rooms. Create one here, or join with a client.";
  drawTotals(all);
  update("rooms-unanswered", describeUnanswered(site.unanswered));
  show("rooms", ["Room", "Owner", "Node", "Participants", "Waiting", "State"], pager.select(found).map(buildRow), empty);
}

byId("rooms-sort").append(...Object.keys(orders).map((name) => new Option(name)));
byId("rooms-search").oninput = byId("rooms-sort").onchange = () => {
  pager.page = 0;
  redraw();
};
connection.addEventListener("locked", () => { byId("rooms-search").value = ""; });
addEventListener("hashchange", redraw);
onSiteChange((kind) => kind !== "talking" && redraw());

onSubmit("create", async (form) => {
  const id = byId("new-room").value;
  const spec = { id, password: byId("new-password").value || undefined, keep: byId("new-keep").checked, waiting_room: byId("new-waiting").checked };
  if (await act(`Create ${id}`, "POST", "rooms", spec)) form.reset();
});
