// The dialogs that change a room's settings and passwords.

import { act, actionButton, onSubmit, showProblem } from "./actions.js";
import { roomPath } from "./api.js";
import { el } from "./common.js";
import { labelOf, onSiteChange, site } from "./site.js";
import { byId, cell, keyedRow, show } from "./table.js";
import { update } from "./update.js";

/** @import {Room} from "./site.js" */

const roles = ["listener", "speaker", "moderator"];
const fixedWhileRunning = ["limit", "default_role", "max_bitrate", "keep_chat", "consent", "unlisted"];
const settingsDialog = /** @type {HTMLDialogElement} */ (document.getElementById("settings-dialog"));
const passwordsDialog = /** @type {HTMLDialogElement} */ (document.getElementById("passwords-dialog"));
const fields = /** @type {HTMLInputElement[]} */ ([...byId("settings").querySelectorAll("[name]")]);

let id = ""; // of the room in the open dialog
/** @type {unknown[]} the values of the fields when the dialog was opened */
let initial = [];

/** @param {HTMLInputElement} field */
const readField = (field) => field.type === "checkbox" ? field.checked : field.type === "number" ? Number(field.value) : field.value;

/**
 * Reports whether the API can change a room, and otherwise explains where to change it.
 * @param {Room} room
 */
function checkChangeable(room) {
  showProblem(room.configured ? `${labelOf(room.id)} is in the configuration. Change it there, and reload the configuration.` : "");
  return !room.configured;
}

/** @param {Room} room */
export function showSettings(room) {
  if (!checkChangeable(room)) return;
  /** @type {Record<string, unknown>} */
  const values = { consent: "notice", default_role: "speaker", ...room, keep: room.defined };
  id = room.id;
  for (const field of fields) {
    if (field.type === "checkbox") field.checked = Boolean(values[field.name]);
    else field.value = String(values[field.name] || "");
    field.disabled = field.name === "keep" ? field.checked : !room.stopped && fixedWhileRunning.includes(field.name);
  }
  update("settings-hint", room.stopped ? "" : "The disabled settings change only in a kept room that does not run: select End meeting first.",
    room.defined && " A kept room stays kept until you delete it.");
  initial = fields.map(readField);
  update("settings-title", `Settings of ${labelOf(id, room.title)}`);
  settingsDialog.showModal();
}

/**
 * @param {string} what
 * @param {object} body
 */
const changePasswords = (what, body) => act(`${what} in ${labelOf(id)}`, "POST", roomPath(id, "/passwords"), body);

/** @param {string[]} remove roles */
function removePasswords(remove) {
  const what = remove.length > 1 ? "Remove all passwords" : `Remove the password of ${remove[0]}s`;
  return confirm(`${what} in ${labelOf(id)}?`) && changePasswords(what, { remove });
}

/** @param {Room} room */
function drawPasswords({ secured, password_gap: gap }) {
  const buildRow = (/** @type {string} */ title, /** @type {string[]} */ set) => keyedRow(title, cell(title), cell(set.length ? "set" : "none"),
    el("td", { className: "actions" }, set.length ? actionButton("Remove", () => removePasswords(set), { danger: true }) : null));
  update("passwords-gap", gap && `In this room, ${gap}.`);
  show("passwords-list", ["Role", "Password", ""], [
    ...roles.map((role) => buildRow(role, secured.filter((r) => r === role))), ...secured.length > 1 ? [buildRow("all of these", secured)] : [],
  ]);
}

/** @param {Room} room */
export function showPasswords(room) {
  if (!checkChangeable(room)) return;
  id = room.id;
  byId("password-text").value = "";
  update("passwords-title", `Passwords of ${labelOf(id, room.title)}`);
  drawPasswords(room);
  passwordsDialog.showModal();
}

// Only the changed fields are sent, so that a concurrent change of the others is preserved.
onSubmit("settings", async () => {
  const changed = fields.filter((field, i) => readField(field) !== initial[i]).map((field) => [field.name, readField(field)]);
  if (!changed.length || await act(`Change the settings of ${labelOf(id)}`, "PATCH", roomPath(id), Object.fromEntries(changed))) settingsDialog.close();
});
onSubmit("passwords", async (form) => {
  const role = byId("password-role").value, password = byId("password-text").value;
  if (await changePasswords(`Set the password of ${role ? role + "s" : "everyone"}`, role ? { secrets: { [role]: password } } : { password })) form.reset();
});
onSiteChange((_, changed) => {
  const room = passwordsDialog.open && changed === id && site.rooms.get(id);
  if (room) drawPasswords(room);
});
byId("settings-cancel").onclick = () => settingsDialog.close();
byId("passwords-done").onclick = () => passwordsDialog.close();
