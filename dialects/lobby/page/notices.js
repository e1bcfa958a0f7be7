// Messages to the user: the status line, banners above the tiles, and announcements for screen readers.

import { byId, create, keepFocus } from "./elements.js";

const STATUS_TIME = 12000; // ms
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
