// Typed access to the page's elements.

import { icon } from "./dom.js";

const LONG_LIST = 100; // rows
const REST_RATIO = 8; // the pause after a coalesced call, in multiples of its duration
const MAX_REST = 500; // ms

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

/** @param {HTMLElement} list if it is long, the browser skips the layout of the rows that are out of view */
export const markIfLong = (list) => list.classList.toggle("long", list.childElementCount > LONG_LIST);

/**
 * Is like replaceChildren, but leaves the children in place that it can. They then need no new layout.
 * @param {HTMLElement} parent
 * @param {Element[]} children
 */
export function setChildren(parent, children) {
  const wanted = new Set(children);
  for (const child of [...parent.children]) if (!wanted.has(child)) child.remove();
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next?.nextElementSibling) next = child; // the skipped child has moved down
    if (child === next) next = child.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}

/**
 * Returns a function that schedules one call of f, however often it is called during the delay. A slow f extends the delay,
 * so that a large meeting leaves time for its events and for the user.
 * @param {() => void} f
 * @param {number} delay in ms
 */
export function coalesce(f, delay) {
  let scheduled = false, restUntil = 0;
  return () => {
    if (scheduled) return;
    scheduled = true;
    setTimeout(() => {
      scheduled = false;
      const start = performance.now();
      f();
      restUntil = performance.now() + Math.min(MAX_REST, REST_RATIO * (performance.now() - start));
    }, Math.max(delay, restUntil - performance.now()));
  };
}
