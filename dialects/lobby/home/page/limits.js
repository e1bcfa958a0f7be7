// The length limits of the editor's fields. The attribute maxlength would cut a pasted text without a notice, so a field has
// data-max-length instead. It keeps a longer text, shows a notice, and blocks its form.

import { text } from "./texts.js";
import { byId, create, field } from "./ui.js";

/** @type {(() => void)[]} */
const resets = [];

/** Checks only edited text, because another application may have stored a longer one. */
export function wireLimits() {
  for (const { id } of byId("editor").querySelectorAll("[data-max-length]")) {
    const input = field(id), notice = create("p", { className: "too-long", hidden: true });
    const showExcess = (/** @type {number} */ count) => {
      notice.textContent = count ? text("form.tooLong", { count }) : "";
      notice.hidden = !count;
      input.setCustomValidity(notice.textContent);
    };
    input.closest("label")?.after(notice);
    input.addEventListener("input", () => showExcess([...input.value.slice(Number(input.dataset.maxLength))].length));
    resets.push(() => showExcess(0));
  }
}

/** Removes the notices, before the editor shows other texts. */
export function resetLimits() {
  for (const reset of resets) reset();
}
