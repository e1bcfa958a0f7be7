// The audio and video that a recording lacks.

import { locale, text } from "./texts.js";
import { create } from "./ui.js";

/**
 * @typedef {object} Loss
 * @property {string} [name]
 * @property {"audio" | "video"} track
 * @property {boolean} [screen]
 * @property {string} start
 * @property {number} seconds
 * @property {"no_packets" | "no_key_frame" | "packet_loss" | "undecodable" | "encrypted" | "overload" | "unreadable"} cause
 */

const maxShownLosses = 5;

/** @param {number} seconds */
export const formatLength = (seconds) => seconds < 60 ? `${Math.round(seconds)} s` : `${Math.round(seconds / 60)} min`;

/** @param {Loss} loss */
function describeLoss({ name, track, screen, start, seconds, cause }) {
  return text(screen && track === "video" ? "loss.screen" : `loss.${track}`, {
    name: name || text("loss.unnamed"), time: new Date(start).toLocaleTimeString(locale, { timeStyle: "short" }),
    length: formatLength(seconds), cause: text(`loss.cause.${cause}`),
  });
}

/**
 * Returns a paragraph for each of the longest losses, oldest first.
 * @param {Loss[]} losses
 */
export function renderLosses(losses) {
  const longest = [...losses].sort((a, b) => b.seconds - a.seconds).slice(0, maxShownLosses);
  const lines = losses.filter((loss) => longest.includes(loss)).map(describeLoss);
  if (losses.length > lines.length) lines.push(text("loss.more", { count: losses.length - lines.length }));
  return lines.map((line) => create("p", { className: "live waiting" }, line));
}
