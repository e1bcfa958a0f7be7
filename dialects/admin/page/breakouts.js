// The dialog for a room's breakout rooms.

import { act, actionMenu, onPress, onSubmit } from "./actions.js";
import { get, roomPath } from "./api.js";
import { el } from "./common.js";
import { poll } from "./poll.js";
import { labelOf } from "./site.js";
import { cell, grid, keyedRow } from "./table.js";
import { setVisible, update } from "./update.js";

/**
 * @typedef {{id: string, name: string, dialect: string, group?: string}} Participant
 * @typedef {{id: string, name: string, assigned: string[], participants: Participant[]}} Group
 * @typedef {{groups: Group[], ends: string | null, main: Participant[], returning?: Participant[]}} Breakouts
 */

const part = (/** @type {string} */ name) => /** @type {HTMLElement} */ (document.getElementById("breakout-" + name));
const field = (/** @type {string} */ name) => Number(/** @type {HTMLInputElement} */ (part(name)).value);
const dialog = /** @type {HTMLDialogElement} */ (part("dialog"));

let room = "";
const refresh = poll("breakout-problem", () => dialog.open, async (signal) => draw(await get(roomPath(room, "/breakouts"), signal)), 1000);

/**
 * Sends a request and displays its result.
 * @param {string} what
 * @param {string} method
 * @param {string} suffix
 * @param {object} [body]
 */
const change = (what, method, suffix, body) => act(what, method, roomPath(room, "/breakouts" + suffix), body).then(refresh);

/**
 * @param {Breakouts} state
 * @param {Participant} p
 */
function participantRow(state, p) {
  const assigned = state.groups.find((g) => g.assigned.includes(p.id))?.id ?? "";
  const choices = [{ id: "", name: "Main room" }, ...state.groups];
  const name = p.name || "(no name)";
  const select = actionMenu(`Room of ${name}`, choices.map((g) => new Option(g.name, g.id, false, g.id === assigned)),
    (group) => change(`Assign ${name}`, "POST", "/assign", { participant: p.id, group }));
  select.toggleAttribute("data-off", !state.groups.length);
  const present = choices.find((g) => g.id === (p.group ?? ""))?.name ?? "a closed room";
  return keyedRow(p.id, ...[name, p.dialect, present, select].map((content) => cell(content, "text")));
}

/** @param {Breakouts} state */
function draw(state) {
  const people = [...state.main, ...state.groups.flatMap((g) => g.participants), ...state.returning ?? []]
    .sort((a, b) => a.name.localeCompare(b.name) || a.id.localeCompare(b.id));
  const until = state.ends ? ` until ${new Date(state.ends).toLocaleTimeString()}` : "";
  update("breakout-state", state.groups.length ? `${state.groups.length} open${until}` : "none open");
  for (const id of ["breakout-close", "breakout-message"]) setVisible(id, state.groups.length > 0);
  const titles = ["Name", "Dialect", "Now in", "Assigned to"].map((t) => el("th", { scope: "col" }, t));
  update("breakout-people", grid(titles, people.map((p) => participantRow(state, p))));
}

/**
 * Opens the dialog.
 * @param {string} id of the room
 */
export function showBreakouts(id) {
  room = id;
  part("title").textContent = `Breakout rooms of ${labelOf(room)}`;
  for (const name of ["state", "sent", "people"]) part(name).replaceChildren();
  dialog.showModal();
  refresh.restart();
}

onSubmit("breakout-open", () => change("Open the breakout rooms", "POST", "", { count: field("count"), duration: field("minutes") ? `${field("minutes")}m` : undefined }));
onSubmit("breakout-message", async () => {
  const text = /** @type {HTMLInputElement} */ (part("text"));
  if (!await act("Send the message", "POST", roomPath(room, "/breakouts/message"), { text: text.value })) return;
  text.value = "";
  part("sent").textContent = "Sent.";
});
onPress("breakout-close", () => change("Close the breakout rooms", "DELETE", ""));
part("text").oninput = () => part("sent").replaceChildren();
part("done").onclick = () => dialog.close();
