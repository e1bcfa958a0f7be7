// The search of the call history. The URL's fragment holds all state:
// #history?QUERY is a search with the API's parameters, and #history/ID is the meeting of a record.

import { causeBadge, durationOf, endOf, formatDuration, impairedShareOf, label, nameOf } from "./calls.js";
import { call, el, open } from "./common.js";
import { showMeeting } from "./meeting.js";
import { byId, cell, clip, show } from "./table.js";

/** @import {Session} from "./calls.js" */

const day = 86400; // seconds
const clientFields = { dialect: ["Dialect", "such as spreed"], client: ["Client", "such as Firefox"], version: ["Version", "such as 115"] };
byId("history-to").parentElement?.after(...Object.entries(clientFields).map(([name, [title, placeholder]]) =>
  el("label", {}, title + " ", el("input", { id: "history-" + name, name, maxLength: 256, placeholder }))));
byId("history-room").placeholder = "exact name, or title";
const fields = ["room", "name", "from", "to", ...Object.keys(clientFields)].map((name) => byId("history-" + name));
let loading = new AbortController();

/**
 * Returns the value of a datetime-local field.
 * @param {string} time
 */
function toLocalTime(time) {
  const at = new Date(time);
  return new Date(at.getTime() - 60000 * at.getTimezoneOffset()).toJSON()?.slice(0, 16) ?? "";
}

/** @param {URLSearchParams} query */
function fillForm(query) {
  for (const field of fields) {
    const value = query.get(field.name) ?? "";
    field.value = field.type === "text" ? value : toLocalTime(value);
  }
  byId("meeting-back").setAttribute("href", "#history?" + query);
}

/**
 * @param {{records: Session[], next?: string, retention_seconds: number}} page
 * @param {URLSearchParams} query
 */
function showResults({ records, next, retention_seconds: retention }, query) {
  show("history-list", ["Joined", "Room", "Name", "Duration", "Dialect", "Transport", "End", "Likely cause"], records.map((r) => el("tr", {},
    cell(new Date(r.joined).toLocaleString(), "state"), cell(r.room_title ?? r.room), cell(el("a", { href: "#history/" + r.id }, clip(nameOf(r)))),
    cell(durationOf(r), "state"), ...[r.dialect, label(r.transport), endOf(r)].map((text) => cell(text)),
    cell(el("div", {}, causeBadge(r), el("div", {}, impairedShareOf(r))), "state"))));
  const kept = retention >= 2 * day ? `${Math.floor(retention / day)} days` : formatDuration(1000 * retention);
  const advice = records.length ? "Select a name to open its meeting." : "No call matches. A new call can take a minute to appear.";
  byId("history-state").textContent = `${advice} Calls are stored for ${kept}. Times are in your time zone.`;
  query.set("after", next ?? "");
  Object.assign(byId("history-older"), { hidden: !next, href: "#history?" + query });
}

/** @param {Error & {status?: number}} error */
function showFailure({ status, message }) {
  const off = status === 501;
  byId("history-state").textContent = "";
  byId("history-off").hidden = !off;
  byId("history-search").hidden = off || status === 403;
  if (!off) byId("history-problem").textContent = status === 404 ? "This meeting is not in the history. It may have expired or been erased." : `Cannot load the history: ${message}`;
}

async function showView() {
  const [matched, record, search] = /^#history(?:\/([\w-]+))?(\?.*)?/.exec(location.hash) ?? [];
  loading.abort();
  const { signal } = loading = new AbortController(), query = new URLSearchParams(search);
  if (!open()) for (const id of ["history-list", "meeting-title", "meeting-summary", "meeting-people"]) byId(id).replaceChildren();
  if (!matched || !open()) return;
  for (const id of ["meeting", "history-off", "history-older"]) byId(id).hidden = true;
  for (const id of ["history-list", "history-problem"]) byId(id).replaceChildren();
  byId("history").hidden = false;
  byId("history-search").hidden = Boolean(record);
  byId("history-state").textContent = "Loading…";
  if (!record) fillForm(query);
  try {
    const found = await (await call("GET", record ? "history/" + record : "history?" + query, undefined, signal)).json();
    if (!record) return showResults(found, query);
    showMeeting(found, record);
    byId("history").hidden = true;
    byId("meeting").hidden = false;
    byId("meeting-title").focus();
  } catch (e) {
    if (!signal.aborted) showFailure(/** @type {Error} */ (e));
  }
}

byId("history-search").onsubmit = (e) => {
  e.preventDefault();
  const values = fields.filter((f) => f.value.trim()).map((f) => [f.name, f.type === "text" ? f.value.trim() : new Date(f.value).toISOString()]);
  const hash = "#history?" + new URLSearchParams(values);
  if (hash === location.hash) showView();
  else location.hash = hash;
};
byId("meeting-refresh").onclick = showView;
addEventListener("hashchange", showView);
// A reconnect sets the same state again, and must not reset the form.
new MutationObserver(([change]) => change.oldValue !== document.body.dataset.state && showView())
  .observe(document.body, { attributeFilter: ["data-state"], attributeOldValue: true });
showView();
