// The rooms that are federated with a room of a LiveKit server.

import { act, actionButton, onSubmit } from "./actions.js";
import { get, roomPath } from "./api.js";
import { formatDuration } from "./calls.js";
import { el, size } from "./common.js";
import { describeUnanswered } from "./nodes-text.js";
import { inView, poll } from "./poll.js";
import { Meter } from "./rates.js";
import { labelOf } from "./site.js";
import { badge, byId, cell, keyedRow, show } from "./table.js";
import { setVisible, update } from "./update.js";

/**
 * @typedef {object} Peering
 * @property {string} room
 * @property {string} server
 * @property {string} theirs
 * @property {string} state
 * @property {string} [node]
 * @property {string} [since]
 * @property {string} [error]
 * @property {number} in
 * @property {number} out the participants who should be in the remote room
 * @property {number} puppets those who are
 * @property {number} views
 * @property {number} bytes_in
 * @property {number} bytes_out
 */

/** @type {Record<string, string>} */
const grades = { up: "good", failed: "bad" };
const directions = /** @type {const} */ (["bytes_in", "bytes_out"]);
const meter = new Meter();
const refresh = poll("federation-problem", inView("media"), load);

/** @param {Peering} p */
const keyOf = (p) => JSON.stringify([p.room, p.server, p.node]);

/** @param {Peering} p */
function unpeer({ room, server, theirs }) {
  const what = `End the federation of ${labelOf(room)} with ${theirs} on ${server}`;
  return confirm(what + "?") && act(what, "DELETE", roomPath(room, "/peerings/" + encodeURIComponent(server))).then(refresh);
}

/**
 * @param {Peering} p
 * @param {boolean} withNode
 */
function buildRows(p, withNode) {
  const key = keyOf(p), since = p.since ? " " + formatDuration(Date.now() - Date.parse(p.since)) : "";
  const row = keyedRow(key, cell(labelOf(p.room)), withNode ? cell(p.node) : null, cell(p.server), cell(p.theirs),
    el("td", { className: "state" }, badge(p.state, grades[p.state]), since),
    ...[p.in, p.puppets === p.out ? p.out : `${p.puppets} of ${p.out}`, p.views].map((n) => cell(String(n), "number")),
    ...directions.map((d) => cell([meter.formatBitrate(key + d), size(p[d])].filter(Boolean).join(", "), "number")),
    el("td", { className: "actions" }, actionButton("Unpeer", () => unpeer(p), { danger: true })));
  return p.error ? [row, el("tr", { className: "more" }, el("td", { className: "bad", colSpan: row.cells.length }, p.error))] : [row];
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {{servers: string[], peerings: Peering[], unanswered?: import("./nodes-text.js").Unanswered[]}} */
  const { servers, peerings, unanswered } = await get("peerings", signal);
  const withNode = peerings.some((p) => p.node);
  meter.read(peerings.flatMap((p) => directions.map((d) => /** @type {[string, number]} */ ([keyOf(p) + d, p[d]]))));
  setVisible("federation", servers.length + peerings.length > 0);
  update("peer-server", ...servers.map((server) => new Option(server, server)));
  update("federation-unanswered", describeUnanswered(unanswered));
  const titles = ["Room", ...withNode ? ["Node"] : [], "Server", "Remote room", "State", "Imported", "Exported", "Views", "Media in", "Media out", ""];
  show("peerings", titles, peerings.flatMap((p) => buildRows(p, withNode)), "No room is federated yet.");
}

onSubmit("peer", async (form) => {
  const room = byId("peer-room").value, server = byId("peer-server").value, theirs = byId("peer-theirs").value || undefined;
  if (await act(`Federate ${labelOf(room)} with ${server}`, "POST", roomPath(room, "/peerings"), { server, theirs })) form.reset();
  await refresh();
});
