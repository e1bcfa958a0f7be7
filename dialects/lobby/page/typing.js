// Tells text from shortcuts. The focus alone cannot: it leaves a field when the user presses Send, and when the page hides,
// disables or covers the field. A user who has been in a field of the side panel therefore counts as typing until the user
// chooses something else.

import { byId } from "./elements.js";

const FIELDS = "input, textarea, select";
const INTERRUPTIONS = "dialog, #toasts, #banners"; // a user answers these, and types on

/** @type {HTMLInputElement | null} the field for which the user's keys are meant */
let field = null;
let pointed = false; // the pointer was used after the last key

/** @param {KeyboardEvent} e Safari ends a composition before its last key, which then has the code 229 */
export const isComposing = (e) => e.isComposing || e.keyCode === 229;

/** @param {KeyboardEvent} e an Escape that cancels a composition belongs to the input method, also while it is held */
export const isEscape = (e) => e.key === "Escape" && !e.repeat && !isComposing(e);

/** @param {Element | null} e */
const isShown = (e) => !!e && e.getClientRects().length > 0;

/**
 * Returns the field to which an element of the side panel belongs.
 * @param {EventTarget | null} target
 * @returns {HTMLInputElement | null}
 */
function findField(target) {
  if (!(target instanceof Element)) return null;
  const area = target.closest("#chat, #tab-chat") ? byId("say") : target.closest("#side form");
  return area?.querySelector(FIELDS) ?? null;
}

/** @param {FocusEvent} e a screen reader moves the focus without a key or a click */
function followFocus({ target }) {
  const isChosen = !pointed && isShown(field) && target instanceof HTMLButtonElement && !target.closest(INTERRUPTIONS);
  field = findField(target) ?? (isChosen ? null : field);
}

/** @param {MouseEvent} e after the target's own handler, which may have opened or closed a panel */
function followClick(e) {
  const interrupted = e.composedPath().some((node) => node instanceof Element && node.matches(INTERRUPTIONS));
  const continues = isShown(field) && (interrupted || field?.value);
  field = findField(document.activeElement) ?? findField(e.target) ?? (continues ? field : null); // Safari does not focus a button
}

/** Ends the typing when the visit ends. */
export function resetTyping() {
  field = null;
}

/** Follows the user into and out of the fields, and gives a field the focus after its form is sent. */
export function wireTyping() {
  addEventListener("pointerdown", () => { pointed = true; }, { capture: true });
  addEventListener("keyup", () => { pointed = false; }, { capture: true });
  addEventListener("focusin", followFocus);
  addEventListener("click", followClick);
  byId("side").addEventListener("submit", (e) => findField(e.target)?.focus());
}

/** @param {KeyboardEvent} e */
const isNavigation = (e) => e.key === "Tab" || isEscape(e) || e.key.startsWith("Arrow") && e.target instanceof Element && e.target.matches("[role=tab]");

/** @param {KeyboardEvent} e */
function isText(e) {
  if (e.key === " " || e.key === "Enter") return pointed || !isShown(field); // otherwise they press the button that the user has chosen
  return [...e.key].length === 1 || e.key === "Dead" || isComposing(e);
}

/**
 * Classifies a key, and returns the focus to the user's field if the key is text.
 * @param {KeyboardEvent} e without a modifier, outside a dialog
 * @returns {"text" | "dropped" | "command"} text is dropped if its field is hidden
 */
export function routeKey(e) {
  if (isNavigation(e)) {
    field = null; // the focus may then enter another one
    return "command";
  }
  const target = e.target instanceof Element && isShown(e.target) ? e.target : null;
  field = findField(target) ?? field;
  if (target?.matches(FIELDS)) return "text";
  if (!field || !isText(e)) return isComposing(e) ? "text" : "command";
  if (e.key === "Enter" || !isShown(field)) e.preventDefault();
  field.focus();
  return isShown(field) ? "text" : "dropped";
}
