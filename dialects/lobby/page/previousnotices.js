// Recognizes the notices of 0.6.0, which have no kind. The patterns are that release's texts, and never change.

import { formatNotice } from "../../internal/assets/page/catalog.js";

const notices = {
  "notice.restart.cancelled": "The server restart was cancelled.",
  "notice.recorder.interrupted": "The recording is interrupted: {reason}. It continues as soon as possible.",
  "notice.recorder.stopped": "The recording has stopped: {reason}.",
  "notice.recorder.continues": "The recording continues.",
  "notice.recorder.notSaved": "The recording was not saved: {reason}.",
  "notice.recorder.incomplete": "The recording is incomplete: {reason}.",
  "notice.recorder.delayed": "The recording is delayed: {reason}. The server will try again.",
  "notice.recorder.failed": "The recording has failed: {reason}.",
  "command.recording.ready": "Your recording is ready: {url}",
  "command.recording.preliminary": "Your recording is ready in a preliminary version: {url}",
  "command.recording.link": "Save this link to watch your recording later: {url}",
  "notice.recording.omitted": "Not recorded: {names}. A participant can send /consent yes in the chat to be included.",
  "notice.recording.noneOmitted": "All other participants are recorded now.",
  "notice.debriefing": "A moderator has started a debriefing. The waiting room is on.",
};

const reasons = {
  "notice.reason.empty": "no audio or video was captured",
  "notice.reason.diskFull": "the server's disk is almost full (recorder.min_free)",
  "notice.reason.diskWasFull": "nothing was captured while the disk was full (recorder.min_free)",
  "notice.reason.duration": "the recording has reached its maximum duration (recorder.max_duration)",
  "notice.reason.shutDown": "the node that was recording has shut down",
  "notice.reason.nodeFailed": "the node that was recording has failed",
  "notice.reason.partMissing": "a part of the recording is missing until the node that captured it returns",
  "notice.reason.partLost": "a part of the recording was lost with its node",
  "notice.reason.write": "cannot write the recording",
  "notice.reason.capture": "the capture was interrupted",
  "notice.reason.start": "the recording could not start",
  "notice.reason.ended": "the meeting has ended",
};

/** @param {string} reason an unknown one, such as FFmpeg's error, stays English */
const translateReason = (reason) => Object.entries(reasons).reduce((result, [kind, english]) => result.replace(english, formatNotice({ kind }) ?? english), reason);

/**
 * @param {string} message
 * @returns {import("../../internal/assets/page/catalog.js").Notice} empty for an unknown message
 */
export function parsePreviousNotice(message) {
  const restart = /^The server restarts (?:now|in (a|\d+) (second|minute)s?)\. /.exec(message);
  if (restart) {
    const minutes = restart[2] === "minute" ? Number(restart[1]) || 1 : 0;
    return { kind: "notice.restart", args: { at: { text: new Date(Date.now() + minutes * 60000).toISOString() } } };
  }
  for (const [kind, pattern] of Object.entries(notices)) {
    const [start, name, end] = pattern.split(/\{(\w+)\}/);
    if (!name && message === start) return { kind };
    if (!name || !message.startsWith(start) || !message.endsWith(end)) continue;
    const value = message.slice(start.length, message.length - end.length);
    return { kind, args: { [name]: { text: name === "reason" ? translateReason(value) : value } } };
  }
  return {};
}
