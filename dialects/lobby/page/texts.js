// Selects the language of the page by the browser's setting.

import de from "./texts-de.js";
import en from "./texts-en.js";

/** @typedef {keyof typeof en} TextKey */

/** @type {Record<string, typeof en>} */
export const languages = { en, de };

/**
 * Returns the first language of a list that the page has texts for, or English.
 * @param {readonly string[]} preferred BCP 47 language tags
 */
export function pickLanguage(preferred) {
  return preferred.map((tag) => tag.toLowerCase().split("-")[0]).find((code) => Object.hasOwn(languages, code)) ?? "en";
}

export const language = pickLanguage(globalThis.window?.navigator.languages ?? []);

/**
 * Returns a text in the page's language.
 * @param {TextKey} key
 * @param {Record<string, string | number>} [values] replace the names in braces
 */
export function text(key, values = {}) {
  return languages[language][key].replace(/\{(\w+)\}/g, (_, name) => String(values[name]));
}

/** Fills in the texts that the attributes data-text, data-label and data-placeholder name. */
export function translatePage() {
  document.documentElement.lang = language;
  /** @type {Record<string, (e: HTMLElement, value: string) => void>} */
  const setters = {
    text: (e, value) => { e.textContent = value; },
    label: (e, value) => {
      e.setAttribute("aria-label", value);
      const key = e.getAttribute("aria-keyshortcuts");
      if (e instanceof HTMLButtonElement) e.title = key ? `${value} (${key})` : value;
    },
    placeholder: (e, value) => e.setAttribute("placeholder", value),
  };
  for (const [name, set] of Object.entries(setters)) {
    for (const e of document.querySelectorAll(`[data-${name}]`)) {
      if (e instanceof HTMLElement) set(e, text(/** @type {TextKey} */ (e.dataset[name])));
    }
  }
}

/**
 * Formats a time of day in the user's locale.
 * @param {Date} at
 */
export const formatTime = (at) => at.toLocaleTimeString([], { hour: "2-digit", minute: "2-digit" });

/**
 * Formats a date with its time in the user's locale.
 * @param {Date} at
 */
export const formatDate = (at) => at.toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
