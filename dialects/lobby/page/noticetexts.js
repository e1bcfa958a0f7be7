// Translates the server's notices. They pass through the room as English text, also from nodes of earlier releases, so
// the page's English texts serve as patterns. A test compares them with the server's source.

import { formatTime, languages, text } from "./texts.js";

/** @import {TextKey} from "./texts.js" */

/** @typedef {{shows?: string, hides?: string}} Effect names the lasting banner that a notice shows or hides */

/** @type {[TextKey, Effect][]} */
const notices = [
  ["notice.restartCancelled", { hides: "restart" }],
  ["notice.interrupted", { shows: "capture" }],
  ["notice.stopped", { shows: "capture" }],
  ["notice.continues", { hides: "capture" }],
  ["notice.notSaved", { shows: "result" }],
  ["notice.incomplete", { shows: "result" }],
  ["notice.delayed", { shows: "result" }],
  ["notice.failed", { shows: "result" }],
  ["notice.ready", { hides: "result" }],
  ["notice.preliminary", {}],
  ["notice.link", {}],
  ["notice.omitted", {}],
  ["notice.noneOmitted", {}],
  ["notice.debriefing", {}],
];

/** @type {TextKey[]} */
const reasons = [
  "reason.empty", "reason.diskFull", "reason.diskWasFull", "reason.duration", "reason.shutDown", "reason.nodeFailed", "reason.partMissing",
  "reason.partLost", "reason.write", "reason.capture", "reason.start", "reason.ended",
];

/**
 * Returns the value of the text's one placeholder, or undefined if the message is another text.
 * @param {TextKey} key
 * @param {string} message
 */
function matchText(key, message) {
  const [start, end] = languages.en[key].split(/\{\w+\}/);
  if (end === undefined) return message === start ? "" : undefined;
  return message.startsWith(start) && message.endsWith(end) ? message.slice(start.length, message.length - end.length) : undefined;
}

/** @param {string} reason an unknown one, such as FFmpeg's error, stays English */
const translateReason = (reason) => reasons.reduce((result, key) => result.replace(languages.en[key], text(key)), reason);

/**
 * Returns a restart warning with a time of day, which stays true while it is displayed.
 * @param {string} message
 */
function translateRestart(message) {
  const match = /^The server restarts (?:now|in (a|\d+) (second|minute)s?)\. /.exec(message);
  if (!match) return "";
  if (match[2] !== "minute") return text("server.restartsNow");
  return text("server.restartsAt", { time: formatTime(new Date(Date.now() + (Number(match[1]) || 1) * 60000)) });
}

/**
 * @param {string} original
 * @returns {Effect & {message: string}} an unknown message is unchanged
 */
export function translateNotice(original) {
  const restart = translateRestart(original);
  if (restart) return { message: restart, shows: "restart" };
  for (const [key, effect] of notices) {
    const value = matchText(key, original);
    if (value !== undefined) return { message: text(key, { value, reason: translateReason(value) }), ...effect };
  }
  return { message: original };
}
