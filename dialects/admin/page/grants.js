// The dialog that lists who can enter a room, and creates links.

import { act, actionButton, onSubmit } from "./actions.js";
import { get, roomPath } from "./api.js";
import { showBans } from "./bans.js";
import { el } from "./common.js";
import { connection } from "./connection.js";
import { poll } from "./poll.js";
import { labelOf } from "./site.js";
import { button, byId, cell, clip, keyedRow, show } from "./table.js";
import { update } from "./update.js";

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

const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("grants-dialog"));
const titles = ["Grant", "Holder", "Role", "Expires", "State", "Present", ""];
const maxNames = 5;
let room = "";
const refresh = poll("grants-problem", () => dialog.open, load, 3000);

/** @type {Record<string, string>} */
const kinds = { api_key: "API key", pin: "PIN", name: "room name" };

/** @type {Map<string | undefined, string>} The URLs of the links created on this page, by grant. The node stores only hashes. */
const urls = new Map();

/** @param {string} url empty to hide the field */
function showLink(url) {
  byId("link-result").hidden = !url;
  byId("link-url").value = url;
  byId("link-copied").textContent = "";
}

/** @param {string} url */
async function copyLink(url) {
  showLink(url);
  byId("link-url").select();
  try {
    await navigator.clipboard.writeText(url);
    byId("link-copied").textContent = "Copied.";
  } catch { // the Clipboard API needs HTTPS or localhost
    byId("link-copied").textContent = document.execCommand("copy") ? "Copied." : "Copy the selected text.";
  }
}

async function createLink() {
  const requested = room, body = { moderator: byId("link-role").value === "moderator", valid_for: byId("link-life").value };
  const link = await act("Create a link", "POST", roomPath(room, "/links"), body);
  if (link) urls.set(link.id, link.url);
  if (link && requested === room) showLink(link.url);
  await refresh();
}

/** @param {Grant} g */
async function revoke(g) {
  const scope = ["api_key", "token", "call_rule"].includes(g.kind) ? " in all rooms" : "";
  if (!confirm(`Revoke ${g.id}? Its participants are disconnected${scope}.`)) return;
  const revoked = await act(`Revoke ${g.id}`, "DELETE", roomPath(room, "/grants/" + encodeURIComponent(g.id ?? "")));
  if (revoked && urls.get(g.id) === byId("link-url").value) showLink("");
  await refresh();
}

/** @param {Grant} g */
function row(g) {
  const names = g.sessions.slice(0, maxNames).map((s) => s.name || s.id).join(", ");
  const more = g.sessions.length > maxNames ? ` and ${g.sessions.length - maxNames} more` : "";
  const details = [g.id, g.issuer && `from ${g.issuer}`].filter(Boolean).map((text) => el("p", { className: "hint" }, clip(text ?? "")));
  const url = g.state === "valid" && urls.get(g.id);
  return keyedRow(g.id ?? `${g.kind} ${g.role} ${g.holder}`, el("td", { className: "text" }, kinds[g.kind] ?? g.kind.replace("_", " "), ...details),
    cell(g.holder ?? "–", "text"), cell(g.role ?? "–", "state"), cell(g.expires ? new Date(g.expires).toLocaleString() : "–", ""),
    el("td", { className: "state" }, el("span", { className: "badge " + (g.state === "valid" ? "good" : "bad") }, g.state.replace("_", " "))),
    cell(names + more || "–", "text"),
    el("td", { className: "actions" }, url ? button("Copy", () => copyLink(url)) : null, g.revocable ? actionButton("Revoke", () => revoke(g), { danger: true }) : null));
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {{grants: Grant[], room_title?: string}} */
  const { grants, room_title: title } = await get(roomPath(room, "/grants"), signal);
  update("grants-title", `Access to ${labelOf(room, title)}`);
  update("grants-state", grants.length ? "" : "There are no grants.");
  show("grants-list", titles, grants.map(row));
  const { bans } = await get(roomPath(room, "/bans"), signal).catch((e) => {
    if (e.status !== 404) throw e;
    return { bans: [] }; // a name can have grants without a room
  });
  showBans(bans, room, refresh);
}

/**
 * Opens the dialog for a room, which need not be running.
 * @param {string} id
 */
export function showGrants(id) {
  room = id;
  showLink("");
  byId("grants-title").textContent = `Access to ${labelOf(room)}`;
  for (const part of ["grants-state", "grants-list", "bans-list"]) byId(part).replaceChildren();
  byId("bans-list").hidden = true;
  dialog.showModal();
  refresh.restart();
}

onSubmit("link-create", createLink);
onSubmit("grants-find", () => showGrants(byId("grants-room").value));
byId("link-copy").onclick = () => copyLink(byId("link-url").value);
byId("grants-done").onclick = () => dialog.close();
connection.addEventListener("locked", () => {
  urls.clear();
  showLink("");
});
