// Messages to the user: the status line, lasting banners above the tiles, brief notices, and announcements for screen readers.

import { byId, create, keepFocus } from "./elements.js";
import { FEEDBACK } from "./toastqueue.js";
import { hideToast, showToast } from "./toasts.js";

const STATUS_TIME = 8000; // ms
const MAX_ANNOUNCEMENTS = 10;

let statusTimer = 0;

/**
 * Shows a message in the status line, which in a meeting is a brief notice. An empty message clears it.
 * @param {string} message
 * @param {boolean} [lasting] the message describes a state, and stays until it is replaced
 */
export function showStatus(message, lasting = false) {
  clearTimeout(statusTimer);
  byId("status").textContent = message;
  if (message && !byId("meeting").hidden) showToast("status", [message], { rank: FEEDBACK, lasting });
  else hideToast("status");
  if (message && !lasting) statusTimer = window.setTimeout(() => byId("status").replaceChildren(), STATUS_TIME);
}

/**
 * Shows why a request has failed. An open dialog would cover the status line, so it shows the message itself.
 * @param {string} message
 */
export function showFailure(message) {
  const dialog = document.querySelector("dialog[open]");
  hideFailure();
  if (!dialog) return showStatus(message);
  const alert = create("p", { id: "failure", role: "alert" }, message);
  dialog.append(alert);
  // The event `close` comes with the next frame, so it can belong to an earlier opening.
  new MutationObserver((_, observer) => {
    observer.disconnect();
    alert.remove();
  }).observe(dialog, { attributeFilter: ["open"] });
  alert.scrollIntoView({ block: "nearest" });
}

export function hideFailure() { document.getElementById("failure")?.remove(); }

/**
 * Shows a problem or a question that lasts, or replaces the one with the same name.
 * @param {string} name
 * @param {string} message
 * @param {...(HTMLElement | false)} actions
 */
export function showBanner(name, message, ...actions) {
  const id = name + "-banner";
  const banner = create("div", { id, className: "banner" }, create("p", {}, message), create("div", { className: "actions" }, ...actions));
  if (!byId("meeting").hidden) announce(message);
  keepFocus(() => {
    const old = document.getElementById(id);
    if (old) old.replaceWith(banner);
    else byId("banners").append(banner);
  }, () => banner.querySelector("button"));
}

/**
 * Shows and announces a brief notice.
 * @param {string} name
 * @param {string} message
 * @param {import("./toasts.js").Options} [options]
 */
export function notify(name, message, options) {
  showToast(name, [message], options);
  announce(message);
}

/** @param {string} name */
export function hideBanner(name) {
  keepFocus(() => document.getElementById(name + "-banner")?.remove());
}

/**
 * Makes a screen reader speak a message that is not displayed.
 * @param {string} message
 */
export function announce(message) {
  const log = byId("announcements");
  log.append(create("p", {}, message));
  if (log.childElementCount > MAX_ANNOUNCEMENTS) log.firstElementChild?.remove();
}
