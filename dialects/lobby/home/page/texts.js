// The page's texts, in the browser's language.

import { language, locale, textsOf } from "../../../internal/assets/page/catalog.js";

/** @typedef {Parameters<typeof text>[0]} TextKey */

export { language, locale };

export const text = textsOf("home.");

/** @param {string} at */
export const formatMoment = (at) => new Date(at).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" });

/** Fills in the texts that the attributes data-text name. */
export function translatePage() {
  document.documentElement.lang = language;
  document.title = text("home");
  for (const e of document.querySelectorAll("[data-text]")) e.textContent = text(/** @type {TextKey} */ (e.getAttribute("data-text")));
}
