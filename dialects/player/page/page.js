// The parts that the player and the watch page have in common.

import { byID } from "./dom.js";
import { locale, text } from "./texts.js";

/** @typedef {import("./texts.js").TextKey} TextKey */

/** @param {string} message */
export function showStatus(message) {
  if (byID("status").textContent !== message) byID("status").textContent = message; // a screen reader announces each change
}

async function showLegalLinks() {
  const site = await (await fetch("legal.json")).json();
  for (const name of ["legal_notice", "privacy_policy"]) if (site[name]) Object.assign(byID(name), { href: site[name], hidden: false });
}

/** @param {TextKey} title */
export function startPage(title) {
  document.documentElement.lang = locale;
  document.title = text(title);
  for (const e of document.querySelectorAll("[data-text]")) e.textContent = text(/** @type {TextKey} */ (e.getAttribute("data-text")));
  addEventListener("hashchange", () => location.reload()); // another link to this page
  showLegalLinks().catch(() => {}); // the page's own requests report an unreachable server
}
