// The table of a room's bans, in the dialog of grants.js.

import { act, actionButton } from "./actions.js";
import { roomPath } from "./api.js";
import { el } from "./common.js";
import { cell, clip, keyedRow, show } from "./table.js";
import { setVisible } from "./update.js";

/** @typedef {{id: string, name?: string, by?: string, at?: string, evidence: string[], address_only: boolean, until: string}} Ban */

/**
 * @param {Ban[]} bans
 * @param {string} room
 * @param {() => unknown} onchange
 */
export function showBans(bans, room, onchange) {
  const lift = (/** @type {Ban} */ b) => act(`Lift the ban of ${b.name ?? b.id}`, "DELETE", roomPath(room, "/bans/" + encodeURIComponent(b.id))).then(onchange);
  setVisible("bans-list", bans.length > 0);
  show("bans-list", ["Banned", "Time", "By", "Applies to", "Lasts", ""], bans.map((b) => keyedRow(b.id,
    el("td", { className: "text" }, b.name ?? "–", el("p", { className: "hint" }, clip(b.id))),
    cell(b.at && new Date(b.at).toLocaleString()), cell(b.by, "text"),
    cell(b.address_only ? "address only" : b.evidence.join(", "), "text"),
    cell(b.until === "lifted" ? "until lifted" : "for this meeting", "state"),
    el("td", { className: "actions" }, actionButton("Lift", () => lift(b))))));
}
