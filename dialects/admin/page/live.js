// Live streams, and the links to their watch pages.

import { act, call, el, open } from "./common.js";
import { button, byId, cell, show } from "./table.js";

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
 * @property {string} state
 * @property {boolean} [paused]
 * @property {string} [reason]
 * @property {string} created
 * @property {boolean} recorded
 * @property {Output[]} outputs
 * @property {string} layout
 */

const pageSize = 10;
const problem = "stream-problem";

/** @type {Record<string, string>} */
const grades = { active: "good", failed: "bad", retrying: "bad", limit_reached: "bad" };
/** @type {Record<string, string>} */
const kindNames = { watch: "watch page", segments: "HLS files", rtmp: "RTMP" };

/** @param {{state: string}} item */
const isRunning = ({ state }) => ["starting", "active", "paused"].includes(state);

/** @param {string} state */
const badge = (state) => el("span", { className: "badge " + (grades[state] ?? "") }, state.replace("_", " "));

/**
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
async function change(method, path, body) {
  await act(method, "live" + path, body, problem);
  await refreshStreams();
}

/**
 * @param {Stream} s
 * @param {Output} o
 */
function renderOutput(s, o) {
  const name = o.address || kindNames[o.kind] || o.kind;
  const remove = button("Remove", () => confirm(`Stop streaming to ${name}?`) && change("POST", `/${s.id}/change`, { remove: [o.id] }));
  const canRemove = isRunning(s) && isRunning(o) && s.outputs.filter(isRunning).length > 1;
  remove.setAttribute("aria-label", "Remove " + name);
  const line = el("div", { className: "output" }, badge(isRunning(o) && o.reason ? "retrying" : o.state), el("span", {}, name), canRemove ? remove : null,
    o.reason ? el("small", {}, o.reason) : null);
  line.dataset.id = o.id;
  return line;
}

/** @param {Stream} s */
function renderActions(s) {
  const name = s.title || s.room;
  if (isRunning(s)) return [button("Stop", () => confirm(`Stop the stream of ${name}?`) && change("POST", `/${s.id}/stop`, {}), "danger")];
  if (s.state === "ending" || s.recorded) return [];
  return [button("Delete", () => confirm(`Delete this stream of ${name}, with its HLS files?`) && change("DELETE", "/" + s.id), "danger")];
}

/** @param {Stream} s */
function renderLayout(s) {
  if (!isRunning(s)) return cell(s.layout, "state");
  const select = /** @type {HTMLSelectElement} */ (el("select", { onchange: () => change("POST", `/${s.id}/change`, { layout: select.value }) },
    ...["grid", "speaker", "single-speaker"].map((layout) => new Option(layout, layout, layout === s.layout, layout === s.layout))));
  select.setAttribute("aria-label", "Layout");
  return cell(select, "state");
}

/** @param {Stream} s */
function renderRow(s) {
  const reason = s.outputs.some((o) => o.reason === s.reason) ? "" : s.reason ?? "";
  const tr = el("tr", {}, Object.assign(cell(s.title || s.room, "text"), { title: s.room }), cell(new Date(s.created).toLocaleString(), "state"),
    el("td", { className: reason ? "text reason" : "state" }, badge(s.paused ? "paused" : s.state), " " + reason), renderLayout(s),
    el("td", { className: "text" }, ...s.outputs.map((o) => renderOutput(s, o))), el("td", { className: "actions" }, ...renderActions(s)));
  tr.dataset.id = s.id; // show replaces only rows that differ
  return tr;
}

/** Refreshes the list: all running streams, and the newest of the others. */
async function refreshStreams() {
  if (document.hidden || !open()) return;
  /** @type {{kinds: string[], reason?: string, total: number, streams: Stream[]}} */
  let all;
  try {
    all = await (await call("GET", `live?limit=${pageSize}`)).json();
    if (all.total > pageSize) {
      /** @type {Stream[]} */
      const running = (await (await call("GET", "live?running=true")).json()).streams;
      all.streams.push(...running.filter((r) => !all.streams.some((s) => s.id === r.id)));
    }
  } catch {
    return; // the header reports a lost connection
  }
  byId("stream-off").textContent = all.reason ? all.reason[0].toUpperCase() + all.reason.slice(1) + "." : "";
  byId("stream-off").hidden = !all.reason;
  byId("stream-start").hidden = !all.kinds.length;
  byId("stream-url").disabled = !all.kinds.includes("rtmp");
  byId("stream-more").hidden = all.total <= all.streams.length;
  show("stream-list", ["Room", "Started", "State", "Layout", "Outputs", ""], all.streams.map(renderRow));
}

let linkPath = ""; // of the displayed link, in the API

/** @param {string} room */
async function showLink(room) {
  const path = `rooms/${encodeURIComponent(room)}/watch-link`;
  byId("stream-link").hidden = true;
  byId(problem).textContent = "";
  try {
    const { url } = await (await call("POST", path, {})).json();
    linkPath = path;
    byId("stream-link-room").textContent = room;
    byId("stream-link-url").replaceChildren(el("a", { href: url, target: "_blank" }, url));
    byId("stream-link").hidden = false;
  } catch (error) {
    byId(problem).textContent = /** @type {Error} */ (error).message;
  }
}

byId("stream-start").onsubmit = async (e) => {
  e.preventDefault();
  const room = byId("stream-room").value, url = byId("stream-url").value, watch = byId("stream-watch").checked;
  if (!url && !watch) {
    byId(problem).textContent = "Select the watch page, or enter an RTMP URL.";
    return;
  }
  await change("POST", "", { room, watch, urls: url ? [url] : [] });
  if (byId(problem).textContent) return;
  byId("stream-url").value = "";
  if (watch) await showLink(room);
};
byId("stream-show-link").onclick = () => byId("stream-room").reportValidity() && showLink(byId("stream-room").value);
byId("stream-revoke").onclick = async () => {
  if (!confirm("Revoke this link? Its viewers need the new one.")) return;
  await act("DELETE", linkPath, undefined, problem);
  if (!byId(problem).textContent) await showLink(byId("stream-link-room").textContent ?? "");
};
new MutationObserver(refreshStreams).observe(document.body, { attributeFilter: ["data-state"] });
setInterval(refreshStreams, 2000);
