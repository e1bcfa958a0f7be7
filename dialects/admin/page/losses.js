// The audio and video that a recording lacks.

import { el } from "./common.js";

/** @typedef {{participant?: string, name?: string, track: string, screen?: boolean, start: string, seconds: number, reason: string}} Loss */

const maxShownLosses = 3;

/** @param {number} seconds */
export function formatLength(seconds) {
  const s = Math.round(seconds);
  return `${Math.floor(s / 60)}:${String(s % 60).padStart(2, "0")}`;
}

/** @param {Loss} loss */
function describeLoss({ participant, name, track, screen, start, seconds, reason }) {
  const period = `${formatLength(seconds)} from ${new Date(start).toLocaleTimeString()}`;
  return `No ${screen ? "screen " : ""}${track} of ${name || "participant " + participant} for ${period}: ${reason}`;
}

/**
 * Returns a line for each of the longest losses, oldest first.
 * @param {Loss[]} losses
 */
export function renderLosses(losses) {
  const longest = [...losses].sort((a, b) => b.seconds - a.seconds).slice(0, maxShownLosses);
  const lines = losses.filter((loss) => longest.includes(loss)).map(describeLoss);
  if (losses.length > lines.length) lines.push(`${losses.length - lines.length} more: see dragoman recorder show`);
  return lines.map((line) => el("div", { className: "loss" }, line));
}
