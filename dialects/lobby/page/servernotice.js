// The banners with the server's notices.

import { button, byId } from "./elements.js";
import { dismissLater, hideBanner, showBanner } from "./notices.js";
import { translateNotice } from "./noticetexts.js";
import { addLink, checkLinks, loadLinks } from "./recordinglinks.js";
import { text } from "./texts.js";

let timer = 0;

export function wireNotices() {
  byId("dismiss-notice").onclick = () => {
    showNotice("");
    byId("room-name").focus();
  };
  loadLinks();
}

/**
 * Shows a notice, and returns its text for the chat. In the meeting view, a warning has a banner of its own, so that the
 * next notice does not replace it, and other notices are brief.
 * @param {string} original empty hides the latest notice
 * @param {{room?: string, meetingView?: boolean}} [options]
 */
export function showNotice(original, { room, meetingView } = {}) {
  const { message, shows, hides } = translateNotice(original);
  clearInterval(timer);
  if (shows === "result") checkLinks();
  if (!meetingView) {
    showLatest(original, room);
    return original;
  }
  if (hides) hideBanner(hides);
  if (shows) showBanner(shows, message, button(text("meeting.dismiss"), () => hideBanner(shows)));
  else timer = dismissLater(byId("notice"), () => showNotice(""));
  showLatest(shows ? "" : message, room);
  return message;
}

/**
 * @param {string} message
 * @param {string} [room]
 */
function showLatest(message, room) {
  const href = /https?:\S+\/recordings\/[0-9a-f-]{36}\/#key=[\w-]+$/.exec(message)?.[0];
  byId("notice").hidden = !message;
  byId("notice-text").textContent = message;
  if (href?.startsWith(location.origin + "/")) byId("notice-text").replaceChildren(message.slice(0, -href.length), addLink(href, room));
}

/** Hides the notices that a new connection makes obsolete. */
export function hideNotices() {
  showNotice("");
  hideBanner("restart");
}

export function hideRecordingFailures() {
  hideBanner("capture");
  hideBanner("result");
}
