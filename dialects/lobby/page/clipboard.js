// Copies a link, and reports the result.

import { text } from "./texts.js";

/**
 * @param {string} content
 * @param {HTMLInputElement} field is selected if the browser refuses
 * @param {HTMLElement} result
 */
export async function copyText(content, field, result) {
  try {
    await navigator.clipboard.writeText(content);
    result.textContent = text("invite.copied");
  } catch {
    field.select();
    result.textContent = text("invite.copyFailed");
  }
}
