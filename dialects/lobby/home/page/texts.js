// Selects the language of the page by the browser's setting.

import de from "./texts-de.js";
import en from "./texts-en.js";

/** @typedef {keyof typeof en} TextKey */

/** @type {Record<string, typeof en>} */
const languages = { en, de };

/** @param {string} tag */
const languageOf = (tag) => tag.toLowerCase().split("-")[0];

/** The first of the browser's language tags that the page has texts for. */
export const locale = navigator.languages.map((tag) => tag.replace(/[^a-z\d-].*/i, "")).find((tag) => Object.hasOwn(languages, languageOf(tag))) ?? "en";

export const language = languageOf(locale);

/**
 * @param {TextKey} key
 * @param {Record<string, string | number>} [values] replace the names in braces
 */
export const text = (key, values = {}) => languages[language][key].replace(/\{(\w+)\}/g, (_, name) => String(values[name]));

/** @param {string} at */
export const formatMoment = (at) => new Date(at).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" });

/** Fills in the texts that the attributes data-text name. */
export function translatePage() {
  document.documentElement.lang = language;
  document.title = text("home");
  for (const e of document.querySelectorAll("[data-text]")) e.textContent = text(/** @type {TextKey} */ (e.getAttribute("data-text")));
}
