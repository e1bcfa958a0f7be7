// The page of one room. The event stream has its state, and GET rooms/{room} adds the connections.

import { get, roomPath } from "./api.js";
import { el } from "./common.js";
import { connection } from "./connection.js";
import { describeUnanswered } from "./nodes-text.js";
import { Pager, matcher } from "./pager.js";
import { buildParticipantRow, participantTitles, trackCounters } from "./participants.js";
import { buildPlacement, relayCounters } from "./placement.js";
import { poll, throttle } from "./poll.js";
import { Meter } from "./rates.js";
import { buildRoomActions } from "./room-actions.js";
import { buildRoomBadges } from "./room-badges.js";
import { currentRoom } from "./router.js";
import { countWaiting, isSilent, onSiteChange, ownerOf, site, titleOf } from "./site.js";
import { byId, clip, show } from "./table.js";
import { setVisible, update } from "./update.js";

/** @import {Participant, Room} from "./site.js" */

/**
 * @typedef {object} Details
 * @property {Participant[]} [hidden]
 * @property {import("./placement.js").RoomNode[]} [nodes]
 * @property {import("./placement.js").Relay[]} [relays]
 * @property {import("./participants.js").Traffic[]} [traffic]
 * @property {import("./nodes-text.js").Unanswered[]} [unanswered]
 */

const pageSize = 100;

let name = ""; // in the URL
/** @type {Room & Details | null} */
let details = null;
let missing = false; // the node has responded that the room does not exist
let meter = new Meter();

const redraw = throttle(draw);
const pager = new Pager("participants-pager", pageSize, redraw);
const refresh = poll("room-problem", () => name !== "" && !site.rooms.get(name)?.name_hidden, load);

/** @param {AbortSignal} signal */
async function load(signal) {
  try {
    const room = await get(roomPath(name), signal);
    details = { participants: [], unwatched: true, ...room };
    missing = false;
    meter.read([...trackCounters(room.traffic ?? []), ...relayCounters(room.relays ?? [])]);
  } catch (error) {
    if (/** @type {import("./api.js").Failure} */ (error).status !== 404) throw error;
    details = null;
    missing = true;
  }
  redraw();
}

/**
 * Returns the participants with their connections, followed by the hidden ones, which no event reports.
 * @param {Room} room
 */
function listParticipants(room) {
  const polled = details?.participants ?? [], byParticipant = new Map(polled.map((p) => [p.id, p]));
  const visible = room.unwatched ? polled : room.participants.map((p) => {
    const { node, loss_percent, round_trip_ms, unreached, force_muted } = byParticipant.get(p.id) ?? p;
    return { ...p, node, loss_percent, round_trip_ms, unreached, ...p.group && { force_muted } }; // no event reports a mute in a breakout room
  });
  visible.sort((a, b) => Date.parse(a.joined) - Date.parse(b.joined));
  return [...visible, ...(details?.hidden ?? []).map((p) => ({ ...p, hidden: true }))];
}

/** @param {Room} room */
function drawParticipants(room) {
  const all = listParticipants(room), matches = matcher(byId("participants-search").value);
  const found = all.filter((p) => matches(() => [p.name, p.dialect, p.node, p.role]));
  const context = { room, meter, refresh, traffic: new Map(details?.traffic?.map((t) => [`${t.stream} ${t.track}`, t])) };
  const empty = all.length ? "No participant matches the search." : room.members ? "The participants are not known." : "The room is empty.";
  show("participants", participantTitles, pager.select(found).map((p) => buildParticipantRow(p, context)), empty);
}

/** @param {Room} room */
function buildFacts(room) {
  const waiting = countWaiting(room);
  const facts = [
    `${room.members}${room.max ? " of " + room.max : ""} inside`, waiting && `${waiting} waiting`, ownerOf(room) && `owned by ${ownerOf(room)}`,
    room.node && `on ${room.node}`, room.name_hidden && "a read-only key sees neither the name nor the connections of this room",
  ];
  return [titleOf(room) === room.id ? null : el("code", {}, clip(room.id)), el("span", {}, facts.filter(Boolean).join(" · ")), ...buildRoomBadges(room)];
}

function draw() {
  if (!name) return;
  const room = site.rooms.get(details?.id ?? name) ?? details; // the URL can have another spelling, or a meeting's address
  setVisible("room-content", room !== null);
  if (!room) {
    if (!byId("room-title").textContent) update("room-title", clip(name));
    update("room-facts", missing ? "This room does not exist, or its meeting has ended." : "Loading…");
    update("room-unanswered", describeUnanswered(site.unanswered.filter((u) => isSilent(u.node)))); // the room may be on one of them
    for (const id of ["room-actions", "participants", "placement"]) update(id);
    return;
  }
  const unanswered = isSilent(room.node) ? site.unanswered : details?.unanswered;
  update("room-title", clip(titleOf(room)));
  update("room-facts", ...buildFacts(room));
  update("room-actions", ...buildRoomActions(room, refresh));
  update("room-unanswered", describeUnanswered(unanswered));
  drawParticipants(room);
  update("placement", ...buildPlacement(details ?? {}, meter));
}

/** @param {string} room */
function openRoom(room) {
  if (room === name) return;
  name = room;
  details = null;
  missing = false;
  meter = new Meter();
  pager.page = 0;
  byId("participants-search").value = "";
  for (const box of byId("room").querySelectorAll("[data-private]")) box.replaceChildren();
  refresh.restart();
  draw();
  if (room) byId("room-title").focus();
}

byId("participants-search").oninput = () => {
  pager.page = 0;
  redraw();
};
addEventListener("hashchange", () => openRoom(currentRoom()));
connection.addEventListener("locked", () => { details = null; });
onSiteChange((kind, room) => {
  if (room && room !== (details?.id ?? name)) return;
  if (kind === "closed") refresh();
  redraw();
});
openRoom(currentRoom());
