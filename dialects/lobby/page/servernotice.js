// Shows the server's notices.

import { button, byId } from "./elements.js";
import { hideBanner, showBanner } from "./notices.js";
import { translateNotice } from "./noticetexts.js";
import { addLink, checkLinks } from "./recordinglinks.js";
import { formatTime, text } from "./texts.js";
import { hideToast, showToast } from "./toasts.js";

/**
 * Shows a notice, and returns its text for the chat. In the meeting view, a warning is a banner, and other notices are
 * brief. A dialect's client shows the latest notice as a banner, because it may be a request for consent.
 * @param {import("./noticetexts.js").ServerNotice} notice an empty text hides the latest one
 * @param {{room?: string, meetingView?: boolean}} options
 */
export function showNotice(notice, { room, meetingView }) {
  const { message, shows, hides } = meetingView ? translateNotice(notice) : { message: notice.text, shows: "notice", hides: "" };
  const [sentence, link] = splitLink(message, room);
  if (shows === "result" || !meetingView) checkLinks(); // a dialect's notice has no kind
  if (hides) hideBanner(hides);
  if (!byId("admission").hidden) {
    byId("admission-notice").textContent = message && `${formatTime(new Date())} · ${message}`;
    byId("admission-notice").scrollIntoView({ block: "nearest" });
  } else if (!message) {
    hideBanner("notice");
  } else if (shows) {
    showBanner(shows, sentence, link ?? false, button(text("meeting.dismiss"), () => hideBanner(shows)));
  } else {
    showToast("notice", [sentence, link]); // the chat announces it
  }
  return message;
}

/**
 * Stores the link to a recording that a message contains.
 * @param {string} message
 * @param {string} [room]
 * @returns {[string, HTMLElement?]}
 */
function splitLink(message, room) {
  const href = /https?:\S+\/recordings\/[0-9a-f-]{36}\/#key=[\w-]+/.exec(message)?.[0];
  return href?.startsWith(location.origin + "/") ? [message.replace(href, ""), addLink(href, room)] : [message];
}

/** Hides the notices that a new connection makes obsolete. */
export function hideNotices() {
  hideToast("notice");
  hideBanner("notice");
  hideBanner("restart");
  hideBanner("cutoff");
  hideBanner("outage");
}

export function hideRecordingFailures() {
  hideBanner("capture");
  hideBanner("result");
}
