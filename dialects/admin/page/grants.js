// The dialog that lists who can enter a room, and creates links.

import { showBans } from "./bans.js";
import { act, call, el } from "./common.js";
import { button, byId, cell, clip, show } from "./table.js";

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
let path = "";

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

/** @param {Event} e */
async function createLink(e) {
  e.preventDefault();
  const requested = path, body = { moderator: byId("link-role").value === "moderator", valid_for: byId("link-life").value };
  byId("grants-problem").textContent = "";
  try {
    const link = await (await call("POST", requested + "/links", body)).json();
    urls.set(link.id, link.url);
    if (requested === path) showLink(link.url);
  } catch (error) {
    byId("grants-problem").textContent = /** @type {Error} */ (error).message;
  }
  await refresh();
}

/** @param {Grant} g */
async function revoke(g) {
  const scope = ["api_key", "token", "call_rule"].includes(g.kind) ? " in all rooms" : "";
  if (!confirm(`Revoke ${g.id}? Its participants are disconnected${scope}.`)) return;
  await act("DELETE", `${path}/grants/${encodeURIComponent(g.id ?? "")}`, undefined, "grants-problem");
  if (!byId("grants-problem").textContent && urls.get(g.id) === byId("link-url").value) showLink("");
  await refresh();
}

/** @param {Grant} g */
function row(g) {
  const names = g.sessions.slice(0, maxNames).map((s) => s.name || s.id).join(", ");
  const more = g.sessions.length > maxNames ? ` and ${g.sessions.length - maxNames} more` : "";
  const details = [g.id, g.issuer && `from ${g.issuer}`].filter(Boolean).map((text) => el("p", { className: "hint" }, clip(text ?? "")));
  const url = g.state === "valid" && urls.get(g.id);
  return el("tr", {}, el("td", { className: "text" }, kinds[g.kind] ?? g.kind.replace("_", " "), ...details),
    cell(g.holder ?? "–", "text"), cell(g.role ?? "–", "state"), cell(g.expires ? new Date(g.expires).toLocaleString() : "–", ""),
    el("td", { className: "state" }, el("span", { className: "badge " + (g.state === "valid" ? "good" : "bad") }, g.state.replace("_", " "))),
    cell(names + more || "–", "text"),
    el("td", { className: "actions" }, url ? button("Copy", () => copyLink(url)) : null, g.revocable ? button("Revoke", () => revoke(g), "danger") : null));
}

async function refresh() {
  if (!dialog.open || document.hidden) return;
  const requested = path;
  try {
    /** @type {{grants: Grant[]}} */
    const { grants } = await (await call("GET", requested + "/grants")).json();
    if (requested !== path) return;
    byId("grants-state").textContent = grants.length ? "" : "There are no grants.";
    show("grants-list", titles, grants.map(row));
    const { bans } = await call("GET", requested + "/bans").then((r) => r.json(), (e) => {
      if (e.status !== 404) throw e;
      return { bans: [] }; // a name can have grants without a room
    });
    if (requested === path) showBans(bans, path, refresh);
  } catch (e) {
    byId("grants-state").textContent = /** @type {Error} */ (e).message;
  }
}

/**
 * Opens the dialog for a room, which need not be running.
 * @param {string} room
 */
export function showGrants(room) {
  path = `rooms/${encodeURIComponent(room)}`;
  showLink("");
  byId("grants-title").textContent = `Access to ${room}`;
  byId("grants-problem").textContent = byId("grants-state").textContent = "";
  show("grants-list", titles, []);
  showBans([], path, refresh);
  dialog.showModal();
  refresh();
}

byId("link-create").onsubmit = createLink;
byId("link-copy").onclick = () => copyLink(byId("link-url").value);
byId("grants-done").onclick = () => dialog.close();
byId("grants-find").onsubmit = (e) => {
  e.preventDefault();
  showGrants(byId("grants-room").value);
};
setInterval(refresh, 3000);
