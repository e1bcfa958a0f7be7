// Looks up the text and the effect of a server's notice by its kind.

import { formatNotice } from "../../internal/assets/page/catalog.js";
import { formatTime, text } from "./texts.js";

/** @import {Notice} from "../../internal/assets/page/catalog.js" */

/** @typedef {{text: string, value?: Notice}} ServerNotice */
/** @typedef {{shows?: string, hides?: string}} Effect names the lasting banner that a notice shows or hides */

const IMMINENT = 50000; // ms

/** @type {Partial<Record<import("../../internal/assets/page/catalog.js").FullKey, Effect>>} */
const effects = {
  "notice.restart": { shows: "restart" },
  "notice.restart.cancelled": { hides: "restart" },
  "notice.cutOff": { shows: "cutoff" },
  "notice.cutOff.ended": { hides: "cutoff" },
  "notice.federation.interrupted": { shows: "outage" },
  "notice.federation.restored": { hides: "outage" },
  "notice.federation.abandoned": { hides: "outage" },
  "notice.recorder.interrupted": { shows: "capture" },
  "notice.recorder.stopped": { shows: "capture" },
  "notice.recorder.continues": { hides: "capture" },
  "notice.recorder.notSaved": { shows: "result" },
  "notice.recorder.incomplete": { shows: "result" },
  "notice.recorder.delayed": { shows: "result" },
  "notice.recorder.failed": { shows: "result" },
  "command.recording.ready": { hides: "result" },
  "command.broadcast.message": { shows: "notice" },
  "command.waiting.message": { shows: "notice" },
};

/**
 * Returns a restart warning with a time of day, which stays true while it is displayed.
 * @param {Notice} notice
 */
function describeRestart({ args }) {
  const at = new Date(args?.at?.text ?? 0);
  return at.getTime() - Date.now() > IMMINENT ? text("server.restartsAt", { time: formatTime(at) }) : text("server.restartsNow");
}

/**
 * @param {ServerNotice} notice
 * @returns {Effect & {message: string}} an unknown kind has the server's text
 */
export function translateNotice(notice) {
  const value = notice.value ?? {};
  const message = value.kind === "notice.restart" ? describeRestart(value) : formatNotice(value) ?? notice.text;
  return { message, ...effects[/** @type {keyof typeof effects} */ (value.kind)] };
}
