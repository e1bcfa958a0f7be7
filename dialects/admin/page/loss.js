// The current packet loss of this node's participants.

import { el } from "./common.js";
import { graph } from "./graphs.js";
import { byId } from "./table.js";

/** @typedef {{up: number, down: number, relay: number}} Loss in percent */

const noticeable = 3; // percent

/** @type {Record<string, Loss>} */
let current = {};

/** @param {number} n */
const percent = (n) => `${n.toFixed(1)} %`;

/** Adds the graphs, and returns the function that takes the next measurements, by participant. */
export function addLossGraphs() {
  const up = graph(byId("graphs"), "Worst uplink loss", percent), down = graph(byId("graphs"), "Worst downlink loss", percent);
  return (/** @type {Record<string, Loss>} */ all = {}) => {
    current = all;
    up(Math.max(0, ...Object.values(all).map((l) => l.up)));
    down(Math.max(0, ...Object.values(all).map((l) => l.down)));
  };
}

/** @param {string} participant */
export function lossCell(participant) {
  const loss = current[participant];
  if (!loss) return el("td", { className: "state loss", title: "Not measured: no media, or connected to another node" }, "–");
  const line = (/** @type {keyof Loss} */ key) => el("div", { className: loss[key] >= noticeable ? "bad" : "" }, `${key} ${percent(loss[key])}`);
  return el("td", { className: "state loss" }, line("up"), line("down"), loss.relay ? line("relay") : null);
}
