// The dialog for a room's breakout rooms.

import { act, call, el } from "./common.js";
import { grid } from "./table.js";

/**
 * @typedef {{id: string, name: string, dialect: string, group?: string}} Participant
 * @typedef {{id: string, name: string, assigned: string[], participants: Participant[]}} Group
 * @typedef {{groups: Group[], ends: string | null, main: Participant[], returning?: Participant[]}} Breakouts
 */

const part = (/** @type {string} */ name) => /** @type {HTMLElement} */ (document.getElementById("breakout-" + name));
const field = (/** @type {string} */ name) => Number(/** @type {HTMLInputElement} */ (part(name)).value);
const dialog = /** @type {HTMLDialogElement} */ (part("dialog"));

let path = ""; // of the displayed room's breakout rooms, in the API
let displayed = ""; // the table's content; an unchanged table is not replaced, so that an open menu stays open

/**
 * Sends a request and displays its result.
 * @param {string} method
 * @param {string} suffix
 * @param {object} [body]
 */
async function change(method, suffix, body) {
  await act(method, path + suffix, body, "breakout-problem");
  displayed = "";
  await refresh();
}

/**
 * @param {Breakouts} state
 * @param {Participant} p
 */
function participantRow(state, p) {
  const assigned = state.groups.find((g) => g.assigned.includes(p.id))?.id ?? "";
  const choices = [{ id: "", name: "Main room" }, ...state.groups];
  const name = p.name || "(no name)";
  const select = el("select", {
    ariaLabel: `Room of ${name}`, disabled: !state.groups.length,
    onchange: () => change("POST", "/assign", { participant: p.id, group: select.value }),
  }, ...choices.map((g) => el("option", { value: g.id, selected: g.id === assigned }, g.name)));
  const present = choices.find((g) => g.id === (p.group ?? ""))?.name ?? "a closed room";
  return el("tr", {}, ...[name, p.dialect, present, select].map((content) => el("td", { className: "text" }, content)));
}

/** @param {Breakouts} state */
function draw(state) {
  const people = [...state.main, ...state.groups.flatMap((g) => g.participants), ...state.returning ?? []]
    .map(({ id, name, dialect, group }) => ({ id, name, dialect, group }))
    .sort((a, b) => a.name.localeCompare(b.name) || a.id.localeCompare(b.id));
  const content = JSON.stringify([people, state.groups.map((g) => [g.id, g.assigned])]);
  if (content === displayed) return;
  displayed = content;
  const until = state.ends ? ` until ${new Date(state.ends).toLocaleTimeString()}` : "";
  part("state").textContent = state.groups.length ? `${state.groups.length} open${until}` : "none open";
  part("close").hidden = part("message").hidden = !state.groups.length;
  const titles = ["Name", "Dialect", "Now in", "Assigned to"].map((t) => el("th", { scope: "col" }, t));
  const focused = [...part("people").querySelectorAll("select")].findIndex((s) => s === document.activeElement);
  part("people").replaceChildren(grid(titles, people.map((p) => participantRow(state, p))));
  part("people").querySelectorAll("select")[focused]?.focus();
}

async function refresh() {
  const requested = path;
  if (!dialog.open || document.hidden) return;
  try {
    const state = await (await call("GET", requested)).json();
    if (requested === path) draw(state);
  } catch (e) {
    part("problem").textContent = /** @type {Error} */ (e).message;
  }
}

/**
 * Opens the dialog.
 * @param {string} room
 */
export function showBreakouts(room) {
  path = `rooms/${encodeURIComponent(room)}/breakouts`;
  displayed = "";
  part("title").textContent = `Breakout rooms of ${room}`;
  for (const name of ["state", "problem", "sent", "people"]) part(name).replaceChildren();
  dialog.showModal();
  refresh();
}

part("open").onsubmit = (e) => {
  e.preventDefault();
  change("POST", "", { count: field("count"), duration: field("minutes") ? `${field("minutes")}m` : undefined });
};
part("message").onsubmit = async (e) => {
  e.preventDefault();
  const text = /** @type {HTMLInputElement} */ (part("text"));
  await act("POST", path + "/message", { text: text.value }, "breakout-problem");
  if (part("problem").textContent) return;
  text.value = "";
  part("sent").textContent = "Sent.";
};
part("text").oninput = () => part("sent").replaceChildren();
part("close").onclick = () => change("DELETE", "");
part("done").onclick = () => dialog.close();
setInterval(refresh, 1000);
