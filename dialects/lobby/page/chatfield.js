// The chat's input field, which holds several lines.

import { isComposing } from "./typing.js";

/**
 * Makes a field as high as its text, up to its maximum height.
 * @param {HTMLTextAreaElement} field
 */
export function fitHeight(field) {
  field.style.height = "";
  if (field.value && field.scrollHeight) field.style.height = `${field.scrollHeight + field.offsetHeight - field.clientHeight}px`;
}

/**
 * Enter submits the field's form, and Shift+Enter starts a line.
 * @param {HTMLTextAreaElement} field
 */
export function wireChatField(field) {
  field.oninput = () => fitHeight(field);
  field.onkeydown = (e) => {
    if (e.key !== "Enter" || e.shiftKey || isComposing(e)) return;
    e.preventDefault();
    if (!field.readOnly) field.form?.requestSubmit();
  };
}

/** @param {HTMLElement} list of messages; its last visible line stays when the field or a hint takes some of its space */
export function keepEndVisible(list) {
  let height = 0;
  new ResizeObserver(() => {
    list.scrollTop += Math.max(0, height - list.clientHeight);
    height = list.clientHeight;
  }).observe(list);
}
