// Typed access to the page's elements.

import { icon } from "./dom.js";

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const inputById = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** @param {string} id */
export const dialogById = (id) => /** @type {HTMLDialogElement} */ (byId(id));

/**
 * Creates an element. A string becomes a text node, so it is never parsed as HTML.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Partial<HTMLElementTagNameMap[T]>} [properties]
 * @param {...(Node | string | null | undefined | false)} children
 */
export function create(tag, properties = {}, ...children) {
  const e = document.createElement(tag);
  Object.assign(e, properties);
  for (const child of children) if (child) e.append(child);
  return e;
}

/**
 * @param {string} label
 * @param {() => unknown} onclick
 */
export const button = (label, onclick, className = "") => create("button", { type: "button", className, onclick }, label);

/**
 * Creates an icon that screen readers announce with a label.
 * @param {string} name of a symbol in icons.svg
 * @param {string} label
 */
export const labelledIcon = (name, label) => create("span", { className: "icon " + name, role: "img", ariaLabel: label, title: label }, icon(name));

/**
 * @param {string} id of a toggle button
 * @param {boolean} on
 */
export const setPressed = (id, on) => byId(id).setAttribute("aria-pressed", String(on));

/** @param {string} id of a toggle button */
export const isPressed = (id) => byId(id).getAttribute("aria-pressed") === "true";

/** @param {HTMLElement} e a touch screen would keep :hover after a tap */
export const isHovered = (e) => e.matches(":hover") && !matchMedia("(pointer: coarse)").matches;

/**
 * Runs a change that may remove or hide the focused element. If it does, the focus moves to a fallback, so that a
 * keyboard user does not have to start at the top of the page.
 * @param {() => void} change
 * @param {() => HTMLElement | null} [fallback] by default the room's heading
 */
export function keepFocus(change, fallback = () => null) {
  const focused = document.activeElement;
  change();
  if (!(focused instanceof HTMLElement) || focused === document.body) return;
  if (focused.getClientRects().length === 0) (fallback() ?? byId("room-name")).focus();
  else if (focused !== document.activeElement) focused.focus();
}

/**
 * Returns a function that schedules one call of f, however often it is called during the delay.
 * @param {() => void} f
 * @param {number} delay in ms
 */
export function coalesce(f, delay) {
  let scheduled = false;
  return () => {
    if (scheduled) return;
    scheduled = true;
    setTimeout(() => {
      scheduled = false;
      f();
    }, delay);
  };
}
