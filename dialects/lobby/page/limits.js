// The length limits of the fields. The attribute maxlength would cut a pasted text without a notice, so a field has
// data-max-length or data-max-bytes instead. It keeps a longer text, shows a notice, and blocks its form.

import { create } from "./elements.js";
import { text } from "./texts.js";

const LIMITED = "[data-max-length], [data-max-bytes]";

/**
 * Returns the number of characters that must be removed from the end of a text.
 * @param {string} value
 * @param {{maxLength?: string, maxBytes?: string}} limit in UTF-16 code units, as for maxlength, and in bytes of UTF-8
 */
export function countExcess(value, { maxLength, maxBytes }) {
  const fitting = maxBytes ? new TextEncoder().encodeInto(value, new Uint8Array(Number(maxBytes))).read : Infinity;
  return [...value.slice(Math.min(fitting, Number(maxLength ?? Infinity)))].length;
}

/**
 * Shows or removes the notice of a field, and reports whether its text fits.
 * @param {HTMLInputElement | HTMLTextAreaElement} field
 */
export function checkLength(field) {
  const count = field.willValidate ? countExcess(field.value, field.dataset) : 0, message = count ? text("field.tooLong", { count }) : "";
  const id = field.id + "-too-long", shown = document.getElementById(id);
  field.setCustomValidity(message);
  if (!message) shown?.remove();
  else if (!shown) placeNotice(field, create("p", { id, className: "too-long" }, message));
  else if (shown.textContent !== message) {
    shown.removeAttribute("role"); // a screen reader would repeat the notice after each key
    shown.textContent = message;
  }
  return !message;
}

/**
 * @param {HTMLInputElement | HTMLTextAreaElement} field
 * @param {HTMLElement} notice
 */
function placeNotice(field, notice) {
  const row = field.closest(".pair") ?? field.closest("label");
  notice.setAttribute("role", "alert");
  if (row) row.after(notice);
  else field.before(notice);
}

/** Checks a form's fields after each edit, and when it gets the focus, because a script may have filled it. */
export function wireLimits() {
  for (const type of ["input", "focusin"]) {
    addEventListener(type, ({ target }) => {
      const fields = target instanceof Element && target.closest("form")?.querySelectorAll(LIMITED) || [];
      for (const field of fields) checkLength(/** @type {HTMLInputElement} */ (field));
    }, { capture: true });
  }
}
