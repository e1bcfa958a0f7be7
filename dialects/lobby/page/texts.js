// The page's texts, in the browser's language.

import { language, locale, textsOf } from "../../internal/assets/page/catalog.js";

/** @typedef {import("../../internal/assets/page/catalog.js").Key<"page.">} TextKey */

export const text = textsOf("page.");

const timeLocale = language === "en" ? [] : locale; // English is also the fallback for users with other formats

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
export const formatTime = (at) => at.toLocaleTimeString(timeLocale, { hour: "2-digit", minute: "2-digit" });

/**
 * Formats a date with its time in the user's locale.
 * @param {Date} at
 */
export const formatDate = (at) => at.toLocaleString(timeLocale, { dateStyle: "medium", timeStyle: "short" });
