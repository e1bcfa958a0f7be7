// The table of a room's bans, in the dialog of grants.js.

import { act, el } from "./common.js";
import { button, byId, cell, clip, show } from "./table.js";

/** @typedef {{id: string, name?: string, by?: string, at?: string, evidence: string[], address_only: boolean, until: string}} Ban */

/**
 * @param {Ban[]} bans
 * @param {string} path of the room
 * @param {() => unknown} onchange
 */
export function showBans(bans, path, onchange) {
  const lift = (/** @type {Ban} */ b) => act("DELETE", `${path}/bans/${encodeURIComponent(b.id)}`, undefined, "grants-problem").then(onchange);
  byId("bans-list").hidden = bans.length === 0;
  show("bans-list", ["Banned", "Time", "By", "Applies to", "Lasts", ""], bans.map((b) => el("tr", {},
    el("td", { className: "text" }, b.name ?? "–", el("p", { className: "hint" }, clip(b.id))),
    cell(b.at && new Date(b.at).toLocaleString()), cell(b.by, "text"),
    cell(b.address_only ? "address only" : b.evidence.join(", "), "text"),
    cell(b.until === "lifted" ? "until lifted" : "for this meeting", "state"),
    el("td", { className: "actions" }, button("Lift", () => lift(b))))));
}
