// The current packet loss of a participant.

import { el } from "./common.js";
import { formatPercent } from "./rates.js";

/** @import {Loss} from "./site.js" */

const noticeable = 3; // percent

/** @param {Loss} [loss] */
export function lossCell(loss) {
  if (!loss) return el("td", { className: "state loss", title: "Not measured: no media, or its node does not report" }, "–");
  const line = (/** @type {keyof Loss} */ key) => el("div", { className: loss[key] >= noticeable ? "bad" : "" }, `${key} ${formatPercent(loss[key])}`);
  return el("td", { className: "state loss" }, line("up"), line("down"), loss.relay ? line("relay") : null);
}
