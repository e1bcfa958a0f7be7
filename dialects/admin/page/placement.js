// The drawing of the nodes that carry a room, and of the relays between them.

import { el } from "./common.js";

/**
 * @typedef {{name: string, owner: boolean, clients: number, silent?: boolean}} RoomNode
 * @typedef {{from: string, to: string, tracks: number, bytes: number}} Relay
 * @typedef {{x: number, y: number}} Point
 */

// The lengths are in the drawing's units, which are CSS pixels on a wide screen.
const radius = 44; // of a node
const spacing = 270; // between neighbours, with room for a relay's label
const crowdedSpacing = 130;
const laneOffset = 6; // of an arrow from the line between its nodes, so that both directions are visible
const maxLabelled = 3; // nodes; with more, labels would cross
const maxName = 12; // characters

/** @param {Relay} relay */
const relayKey = ({ from, to }) => JSON.stringify([from, to]);

/**
 * @param {Relay[]} relays
 * @returns {[string, number][]}
 */
export const relayCounters = (relays) => relays.map((relay) => [relayKey(relay), relay.bytes]);

/**
 * @param {number} n
 * @param {string} noun
 */
const count = (n, noun) => `${n} ${noun}${n === 1 ? "" : "s"}`;

/** @param {RoomNode} node */
const describeClients = ({ clients, silent }) => silent ? "no report" : count(clients, "client");

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {...(Node | string)} children
 */
function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

/**
 * Returns the corners of a regular polygon. Two nodes are side by side.
 * @param {number} n
 */
function layOut(n) {
  const distance = n < 2 ? 0 : (n > maxLabelled ? crowdedSpacing : spacing) / 2 / Math.sin(Math.PI / n), first = n === 2 ? Math.PI : -Math.PI / 2;
  return Array.from({ length: n }, (_, i) => ({ x: distance * Math.cos(first + 2 * Math.PI * i / n), y: distance * Math.sin(first + 2 * Math.PI * i / n) }));
}

/**
 * @param {RoomNode} node
 * @param {Point} at
 */
function drawNode(node, { x, y }) {
  const { name, owner, silent } = node;
  const short = name.length > maxName ? `${name.slice(0, 4)}…${name.slice(5 - maxName)}` : name;
  return svg("g", { class: `node${owner ? " owner" : ""}${silent ? " silent" : ""}`, transform: `translate(${x} ${y})` }, svg("title", {}, name), svg("circle", { r: radius }),
    svg("text", { class: "name", y: owner ? -9 : -2 }, short), svg("text", { y: owner ? 8 : 15 }, describeClients(node)), svg("text", { y: 24 }, owner ? "owner" : ""));
}

/**
 * @param {Point} from
 * @param {Point} to
 * @param {string} label
 */
function drawRelay(from, to, label) {
  const half = Math.hypot(to.x - from.x, to.y - from.y) / 2 - radius - 3, angle = Math.atan2(to.y - from.y, to.x - from.x) * 180 / Math.PI;
  const upsideDown = Math.abs(angle) > 90;
  return svg("g", { class: "relay", transform: `translate(${(from.x + to.x) / 2} ${(from.y + to.y) / 2}) rotate(${angle}) translate(0 ${-laneOffset})` },
    svg("path", { d: `M${-half} 0H${half}m-8 -4l8 4l-8 4` }), svg("text", upsideDown ? { transform: "rotate(180)", y: 16 } : { y: -7 }, label));
}

/**
 * @param {RoomNode[]} nodes
 * @param {Relay[]} relays
 * @param {(relay: Relay) => string} describe
 */
function drawNodes(nodes, relays, describe) {
  const points = layOut(nodes.length), places = new Map(nodes.map((node, i) => [node.name, points[i]]));
  const xs = points.map((p) => p.x), ys = points.map((p) => p.y), margin = radius + 3;
  const left = Math.min(...xs) - margin, top = Math.min(...ys) - margin, width = Math.max(...xs) + margin - left, height = Math.max(...ys) + margin - top;
  const arrows = relays.flatMap((relay) => {
    const from = places.get(relay.from), to = places.get(relay.to);
    return from && to ? drawRelay(from, to, nodes.length > maxLabelled ? "" : describe(relay)) : [];
  });
  return svg("svg", { viewBox: `${left} ${top} ${width} ${height}`, width, height, role: "img", "aria-label": "The nodes and relays of the following list" },
    ...arrows, ...nodes.map((node, i) => drawNode(node, points[i])));
}

/**
 * Returns the heading, the drawing and its text equivalent.
 * @param {{nodes?: RoomNode[], relays?: Relay[], unanswered?: {node: string}[]}} room
 * @param {import("./rates.js").Meter} meter
 */
export function buildPlacement({ nodes: listed = [], relays = [], unanswered = [] }, meter) {
  const nodes = listed.map((node) => ({ ...node, silent: unanswered.some((u) => u.node === node.name) }));
  if (!nodes.length) return [];
  const describe = (/** @type {Relay} */ relay) => [count(relay.tracks, "track"), meter.formatBitrate(relayKey(relay))].filter(Boolean).join(", ");
  const quiet = unanswered.length ? "The nodes that report relay no media." : "No media crosses between nodes.";
  return [el("h3", {}, "Nodes and relays"), el("article", {}, drawNodes(nodes, relays, describe), el("div", {},
    el("p", {}, relays.length ? "A track crosses once to each node that has a subscriber. All other media stays on its node." : quiet),
    el("ul", {}, ...nodes.map((n) => el("li", {}, `${n.name}: ${describeClients(n)}${n.owner ? ", owns the room" : ""}`)),
      ...relays.map((relay) => el("li", {}, `${relay.from} to ${relay.to}: ${describe(relay)}`)))))];
}
