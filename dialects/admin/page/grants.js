// The dialog that lists who can enter a room.

import { $, act, call, el } from "./common.js";
import { button, cell, show } from "./recordings.js";

/**
 * @typedef {object} Grant
 * @property {string} [id]
 * @property {string} kind
 * @property {string} [holder]
 * @property {string} [role]
 * @property {string} [issuer]
 * @property {string} [expires]
 * @property {string} state
 * @property {boolean} revocable
 * @property {{id: string, name: string}[]} sessions
 */

const dialog = /** @type {HTMLDialogElement} */ ($("grants-dialog"));
const titles = ["Grant", "Holder", "Role", "Expires", "State", "Present", ""];
const maxNames = 5;
let path = "";

/** @type {Record<string, string>} */
const kinds = { api_key: "API key", pin: "PIN", name: "room name" };

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ ($(id));

/** @param {Grant} g */
async function revoke(g) {
  const scope = ["api_key", "token", "call_rule"].includes(g.kind) ? " in all rooms" : "";
  if (!confirm(`Revoke ${g.id}? Its participants are disconnected${scope}.`)) return;
  await act("DELETE", `${path}/${encodeURIComponent(g.id ?? "")}`, undefined, "grants-problem");
  await refresh();
}

/** @param {Grant} g */
function row(g) {
  const names = g.sessions.slice(0, maxNames).map((s) => s.name || s.id).join(", ");
  const more = g.sessions.length > maxNames ? ` and ${g.sessions.length - maxNames} more` : "";
  const details = [g.id, g.issuer && `from ${g.issuer}`].filter(Boolean).map((text) => el("p", { className: "hint" }, text));
  return el("tr", {}, el("td", { className: "text" }, kinds[g.kind] ?? g.kind.replace("_", " "), ...details),
    cell(g.holder ?? "–", "text"), cell(g.role ?? "–", "state"), cell(g.expires ? new Date(g.expires).toLocaleString() : "–", ""),
    el("td", { className: "state" }, el("span", { className: "badge " + (g.state === "valid" ? "good" : "bad") }, g.state.replace("_", " "))),
    cell(names + more || "–", "text"),
    el("td", { className: "actions" }, g.revocable ? button("Revoke", () => revoke(g), "danger") : null));
}

async function refresh() {
  if (!dialog.open || document.hidden) return;
  const requested = path;
  try {
    /** @type {{grants: Grant[]}} */
    const { grants } = await (await call("GET", requested)).json();
    if (requested !== path) return;
    part("grants-state").textContent = grants.length ? "" : "There are no grants.";
    show("grants-list", titles, grants.map(row));
  } catch (e) {
    part("grants-state").textContent = /** @type {Error} */ (e).message;
  }
}

/**
 * Opens the dialog for a room, which need not be running.
 * @param {string} room
 */
export function showGrants(room) {
  path = `rooms/${encodeURIComponent(room)}/grants`;
  part("grants-title").textContent = `Access to ${room}`;
  part("grants-problem").textContent = part("grants-state").textContent = "";
  show("grants-list", titles, []);
  dialog.showModal();
  refresh();
}

part("grants-done").onclick = () => dialog.close();
part("grants-find").onsubmit = (e) => {
  e.preventDefault();
  showGrants(/** @type {HTMLInputElement} */ ($("grants-room")).value);
};
setInterval(refresh, 3000);
