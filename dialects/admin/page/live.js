// Live streams, and the links to their watch pages.

import { act, actionButton, actionMenu, onPress, onSubmit, showProblem } from "./actions.js";
import { get, roomPath } from "./api.js";
import { el } from "./common.js";
import { connection } from "./connection.js";
import { inView, poll } from "./poll.js";
import { labelOf } from "./site.js";
import { byId, cell, keyedRow, show } from "./table.js";
import { setVisible, update } from "./update.js";

/**
 * @typedef {object} Output
 * @property {string} id
 * @property {string} kind
 * @property {string} state
 * @property {string} [address]
 * @property {string} [reason]
 */

/**
 * @typedef {object} Stream
 * @property {string} id
 * @property {string} room
 * @property {string} [title]
 * @property {string} [room_title]
 * @property {string} state
 * @property {boolean} [paused]
 * @property {string} [reason]
 * @property {string} created
 * @property {boolean} recorded
 * @property {Output[]} outputs
 * @property {string} layout
 */

const pageSize = 10;
const refresh = poll("stream-problem", inView("media"), load);

/** @type {Record<string, string>} */
const grades = { active: "good", failed: "bad", retrying: "bad", limit_reached: "bad" };
/** @type {Record<string, string>} */
const kindNames = { watch: "watch page", segments: "HLS files", rtmp: "RTMP" };

/** @param {{state: string}} item */
const isRunning = ({ state }) => ["starting", "active", "paused"].includes(state);

/** @param {string} state */
const badge = (state) => el("span", { className: "badge " + (grades[state] ?? "") }, state.replace("_", " "));

/** @param {Stream} s */
const nameOf = (s) => s.room_title || s.title || s.room;

/**
 * @param {string} what
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
const change = (what, method, path, body) => act(what, method, "live" + path, body).finally(refresh);

/**
 * @param {Stream} s
 * @param {Output} o
 */
function renderOutput(s, o) {
  const name = o.address || kindNames[o.kind] || o.kind;
  const remove = actionButton("Remove", () => confirm(`Stop streaming to ${name}?`) && change(`Stop streaming to ${name}`, "POST", `/${s.id}/change`, { remove: [o.id] }));
  const canRemove = isRunning(s) && isRunning(o) && s.outputs.filter(isRunning).length > 1;
  remove.setAttribute("aria-label", "Remove " + name);
  const line = el("div", { className: "output" }, badge(isRunning(o) && o.reason ? "retrying" : o.state), el("span", {}, name), canRemove ? remove : null,
    o.reason ? el("small", {}, o.reason) : null);
  line.dataset.id = o.id;
  return line;
}

/** @param {Stream} s */
function renderActions(s) {
  const stop = `Stop the stream of ${nameOf(s)}`, remove = `Delete this stream of ${nameOf(s)}`;
  if (isRunning(s)) return [actionButton("Stop", () => confirm(stop + "?") && change(stop, "POST", `/${s.id}/stop`, {}), { danger: true })];
  if (s.state === "ending" || s.recorded) return [];
  return [actionButton("Delete", () => confirm(remove + ", with its HLS files?") && change(remove, "DELETE", "/" + s.id), { danger: true })];
}

/** @param {Stream} s */
function renderLayout(s) {
  if (!isRunning(s)) return cell(s.layout, "state");
  const options = ["grid", "speaker", "single-speaker"].map((layout) => new Option(layout, layout, layout === s.layout, layout === s.layout));
  return cell(actionMenu("Layout", options, (layout) => change("Change the layout", "POST", `/${s.id}/change`, { layout })), "state");
}

/** @param {Stream} s */
function renderRow(s) {
  const reason = s.outputs.some((o) => o.reason === s.reason) ? "" : s.reason ?? "";
  return keyedRow(s.id, Object.assign(cell(nameOf(s), "text"), { title: s.room }), cell(new Date(s.created).toLocaleString(), "state"),
    el("td", { className: reason ? "text reason" : "state" }, badge(s.paused ? "paused" : s.state), " " + reason), renderLayout(s),
    el("td", { className: "text" }, ...s.outputs.map((o) => renderOutput(s, o))), el("td", { className: "actions" }, ...renderActions(s)));
}

/**
 * Loads all running streams, and the newest of the others.
 * @param {AbortSignal} signal
 */
async function load(signal) {
  /** @type {{kinds: string[], reason?: string, total: number, streams: Stream[]}} */
  const all = await get(`live?limit=${pageSize}`, signal);
  if (all.total > pageSize) {
    /** @type {Stream[]} */
    const running = (await get("live?running=true", signal)).streams;
    all.streams.push(...running.filter((r) => !all.streams.some((s) => s.id === r.id)));
  }
  update("stream-off", all.reason && all.reason[0].toUpperCase() + all.reason.slice(1) + ".");
  setVisible("stream-off", Boolean(all.reason));
  setVisible("stream-start", all.kinds.length > 0);
  setVisible("stream-more", all.total > all.streams.length);
  byId("stream-url").disabled = !all.kinds.includes("rtmp");
  show("stream-list", ["Room", "Started", "State", "Layout", "Outputs", ""], all.streams.map(renderRow));
}

let linkRoom = ""; // of the displayed link

/** @param {string} room */
async function showLink(room) {
  const link = await act(`Get the watch link of ${labelOf(room)}`, "POST", roomPath(room, "/watch-link"), {});
  setVisible("stream-link", Boolean(link));
  if (!link) return;
  linkRoom = room;
  update("stream-link-room", labelOf(room));
  update("stream-link-url", el("a", { href: link.url, target: "_blank" }, link.url));
}

onSubmit("stream-start", async () => {
  const room = byId("stream-room").value, url = byId("stream-url").value, watch = byId("stream-watch").checked;
  if (!url && !watch) return showProblem("Select the watch page, or enter an RTMP URL.");
  if (!await change(`Stream ${labelOf(room)}`, "POST", "", { room, watch, urls: url ? [url] : [] })) return;
  if (byId("stream-url").value === url) byId("stream-url").value = "";
  if (watch) await showLink(room);
});
onPress("stream-show-link", () => byId("stream-room").reportValidity() && showLink(byId("stream-room").value));
onPress("stream-revoke", async () => {
  if (!confirm("Revoke this link? Its viewers need the new one.")) return;
  if (await act("Revoke the watch link", "DELETE", roomPath(linkRoom, "/watch-link"))) await showLink(linkRoom);
});
connection.addEventListener("locked", () => { byId("stream-link").hidden = true; });
