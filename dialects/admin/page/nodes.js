// The list of nodes, the site's graphs, and the health of the dashboard's own node.

import { act, actionButton } from "./actions.js";
import { get } from "./api.js";
import { el } from "./common.js";
import { connection, isLive } from "./connection.js";
import { graph } from "./graphs.js";
import { describeUnanswered, formatMoment } from "./nodes-text.js";
import { inView, poll } from "./poll.js";
import { formatBitrate, formatMillis, formatPercent } from "./rates.js";
import { site } from "./site.js";
import { badge, byId, cell, clip, keyedRow, show } from "./table.js";
import { afterPress, update } from "./update.js";

/**
 * @typedef {object} Usage
 * @property {number} clients
 * @property {number} load_percent
 * @property {number} bitrate_in
 * @property {number} bitrate_out
 * @property {number} relay_bitrate_in
 * @property {number} relay_bitrate_out
 * @property {number} round_trip_ms
 * @property {import("./site.js").Loss} worst_loss_percent
 * @property {string} [drain_ends]
 */

/**
 * @typedef {object} ClusterNode
 * @property {string} id
 * @property {string} name
 * @property {string} state
 * @property {string} version
 * @property {boolean} self
 * @property {string} gossip empty for a node without a cluster
 * @property {string} [level]
 * @property {string} [unanswered]
 * @property {string} [last_contact]
 * @property {{node: string, via?: string}[]} [broken_links]
 * @property {Usage} [usage]
 */

const maxGraphGap = 10000; // ms; the graphs have no time axis, so they restart after a gap
const minGraphStep = 1500; // ms
const healthInterval = 4000; // ms

const refresh = poll("nodes-problem", inView("nodes"), load);

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
/** @param {number[]} numbers */
const max = (numbers) => Math.max(0, ...numbers);

/** @type {[title: string, format: (n: number) => string, combine: (numbers: number[]) => number, read: (u: Usage) => number][]} */
const measures = [
  ["Clients", String, sum, (u) => u.clients],
  ["Media from clients", formatBitrate, sum, (u) => u.bitrate_in],
  ["Media to clients", formatBitrate, sum, (u) => u.bitrate_out],
  ["Between nodes", formatBitrate, sum, (u) => u.relay_bitrate_out],
  ["Highest load", (n) => `${Math.round(n)} %`, max, (u) => u.load_percent],
  ["Worst uplink loss", formatPercent, max, (u) => u.worst_loss_percent.up],
  ["Worst downlink loss", formatPercent, max, (u) => u.worst_loss_percent.down],
  ["Worst median round trip", formatMillis, max, (u) => u.round_trip_ms],
];
/** @type {((value: number) => void)[]} */
let graphs = [];
let sampledAt = 0;

/** @param {Usage[]} usages */
function addSamples(usages) {
  const gap = Date.now() - sampledAt;
  if (gap < minGraphStep) return;
  sampledAt = Date.now();
  if (gap > maxGraphGap) {
    byId("graphs").replaceChildren();
    graphs = measures.map(([title, format]) => graph(byId("graphs"), title, format));
  }
  measures.forEach(([, , combine, read], i) => graphs[i](combine(usages.map((u) => read(u) ?? 0))));
}

/** @param {ClusterNode} node */
const isReachable = (node) => node.state !== "lost" && (!node.unanswered || node.unanswered === "old_version");

/** @param {ClusterNode} node */
function describeDrain({ state, usage }) {
  if (state !== "draining" || !usage) return "";
  if (!usage.clients) return "no clients left";
  return `${usage.clients} ${usage.clients === 1 ? "client" : "clients"} left${usage.drain_ends ? ", until " + formatMoment(usage.drain_ends) : ""}`;
}

/** @param {ClusterNode} node */
function buildState(node) {
  const { state, level, last_contact: contact } = node, reachable = isReachable(node);
  const text = reachable || state === "lost" ? state : "not responding";
  const hints = [
    describeDrain(node), !reachable && contact && `last contact ${formatMoment(contact)}`, node.unanswered === "old_version" && "cannot report its usage",
    ...(node.broken_links ?? []).map((link) => link.via ? `reaches ${link.node} through ${link.via}` : `no link to ${link.node}`),
  ];
  return el("td", { className: "flags" }, badge(text, !reachable ? "bad" : state === "up" ? "good" : "warn"),
    reachable && level && level !== "open" ? badge(level, "warn") : null, ...hints.flatMap((hint) => hint ? el("p", { className: "hint" }, hint) : []));
}

/**
 * @param {ClusterNode} node
 * @param {boolean} alone no other node accepts clients
 */
function buildAction(node, alone) {
  const { id, name } = node, on = node.state === "up", verb = on ? "Drain" : "Undrain";
  if (node.state === "lost") {
    return actionButton("Forget", () => act(`Forget ${name}`, "DELETE", "nodes/" + encodeURIComponent(name)).then(refresh), { title: "Remove this node from the list" });
  }
  const question = `Drain ${name}? It stops accepting clients${alone ? ", and no other node accepts them" : ""}.`;
  const drain = () => (!on || confirm(question)) && act(`${verb} ${name}`, "POST", "nodes/drain", { node: id, on }).then(refresh).then(showHealth);
  return actionButton(verb, drain, { key: "drain", danger: on, off: !isReachable(node) });
}

/**
 * @param {number} received
 * @param {number} sent
 */
const buildTraffic = (received, sent) => el("td", { className: "number traffic" }, el("div", {}, `${formatBitrate(received)} in`), el("div", {}, `${formatBitrate(sent)} out`));

/**
 * @param {ClusterNode} node
 * @param {ClusterNode[]} all
 */
function buildRow(node, all) {
  const { usage: u } = node, unknown = () => cell("", "number");
  const rooms = [...site.rooms.values()].filter((room) => !room.stopped && (room.node === node.name || !node.gossip && node.self)).length;
  const alone = !all.some((other) => other !== node && other.state === "up" && isReachable(other));
  return keyedRow(node.name, el("td", { className: "name" }, clip(node.name), node.self ? badge("this node") : null), buildState(node),
    cell(u && String(u.clients), "number"), cell(node.state === "lost" || !site.loaded ? "" : String(rooms), "number"), cell(u && `${Math.round(u.load_percent)} %`, "number"),
    u ? buildTraffic(u.bitrate_in, u.bitrate_out) : unknown(), u ? buildTraffic(u.relay_bitrate_in, u.relay_bitrate_out) : unknown(),
    cell(node.version), el("td", { className: "actions" }, buildAction(node, alone)));
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {{nodes: ClusterNode[]}} */
  const { nodes } = await get("nodes?rooms=false", signal);
  nodes.sort((a, b) => a.name.localeCompare(b.name, undefined, { numeric: true }));
  update("nodes-unanswered", describeUnanswered(nodes.flatMap((n) => n.unanswered ? { ...n, node: n.name, reason: n.unanswered } : [])));
  show("nodes", ["Node", "State", "Clients", "Rooms", "Load", "Client traffic", "Relay traffic", "Version", ""], nodes.map((node) => buildRow(node, nodes)));
  afterPress("graphs", () => addSamples(nodes.flatMap((node) => node.usage ?? [])));
}

async function showHealth() {
  if (document.hidden || !isLive()) return;
  try {
    const response = await fetch("readyz", { signal: AbortSignal.timeout(healthInterval) });
    const title = (await response.text()).trim(), degraded = title.includes("degraded: ");
    const text = !response.ok ? "not accepting clients" : degraded ? "degraded" : "ready";
    if (isLive()) update("health", el("span", { className: text === "ready" ? "good" : "bad", title }, text));
  } catch {
    update("health"); // the event stream decides whether the node responds
  }
}

connection.addEventListener("live", showHealth);
connection.addEventListener("locked", () => { sampledAt = 0; });
setInterval(showHealth, healthInterval);
