// Messages to the user: the status line, banners and toasts over the tiles, and announcements for screen readers.

import { icon } from "./dom.js";
import { byId, create, keepFocus } from "./elements.js";
import { openPanel } from "./tabs.js";

const STATUS_TIME = 8000, BANNER_TIME = 10000, TOAST_TIME = 6000; // ms
const MAX_TOASTS = 3;
const MAX_ANNOUNCEMENTS = 10;

let statusTimer = 0;

/**
 * Shows a message in the status line. An empty message clears it.
 * @param {string} message
 * @param {boolean} [lasting] the message describes a state, and stays until it is replaced
 */
export function showStatus(message, lasting = false) {
  clearTimeout(statusTimer);
  byId("status").textContent = message;
  if (message && !lasting) statusTimer = window.setTimeout(() => showStatus(""), STATUS_TIME);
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
  dialog.addEventListener("close", () => alert.remove(), { once: true });
  alert.scrollIntoView({ block: "nearest" });
}

export function hideFailure() { document.getElementById("failure")?.remove(); }

/**
 * Shows a banner, or replaces the one with the same name.
 * @param {string} name
 * @param {string} message
 * @param {...(HTMLElement | false)} actions
 */
export function showBanner(name, message, ...actions) {
  const id = name + "-banner";
  const banner = create("div", { id, className: "banner" }, create("p", {}, message), create("div", { className: "actions" }, ...actions));
  keepFocus(() => {
    const old = document.getElementById(id);
    if (old) old.replaceWith(banner);
    else byId("banners").append(banner);
  }, () => banner.querySelector("button"));
}

/**
 * Shows a banner that disappears by itself. Its actions must also be available elsewhere.
 * @param {string} name
 * @param {string} message
 * @param {...(HTMLElement | false)} actions
 */
export function showBriefBanner(name, message, ...actions) {
  showBanner(name, message, ...actions);
  const banner = byId(name + "-banner");
  dismissLater(banner, () => banner.remove());
}

/**
 * Dismisses a banner after a delay, but not while the user is using it or is in another tab.
 * @param {HTMLElement} banner
 * @param {() => void} dismiss
 * @returns {number} for clearInterval
 */
export function dismissLater(banner, dismiss) {
  let remaining = BANNER_TIME;
  const timer = window.setInterval(() => {
    if (!document.hidden && !banner.matches(":hover, :focus-within")) remaining -= 1000;
    if (remaining > 0 && banner.isConnected) return;
    clearInterval(timer);
    dismiss();
  }, 1000);
  return timer;
}

/**
 * Shows another participant's action briefly. Screen readers ignore it; see announce.
 * @param {"hand" | "chat"} kind
 * @param {string} heading
 */
export function showToast(kind, heading, message = "") {
  const content = create("p", {}, create("bdi", {}, heading), " ", create("span", { dir: "auto" }, message));
  const toast = create("div", { className: "toast " + kind }, icon(kind), content), list = byId("toasts");
  toast.onclick = () => {
    toast.remove();
    openPanel(kind === "hand" ? "people" : "chat");
  };
  list.append(toast);
  if (list.childElementCount > MAX_TOASTS) list.firstElementChild?.remove();
  setTimeout(() => toast.remove(), TOAST_TIME);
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
