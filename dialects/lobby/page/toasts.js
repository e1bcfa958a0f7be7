// Shows one brief notice at a time over the tiles, away from the speaker and the names. Its actions must also be available elsewhere.

import { icon } from "./dom.js";
import { byId, create, isHovered, keepFocus } from "./elements.js";
import { measureOverlap, placeToast } from "./layout.js";
import { isPanelOpen, openPanel } from "./tabs.js";
import { text } from "./texts.js";
import { FEEDBACK, INFO, ToastQueue } from "./toastqueue.js";

const NAMES = ".tile:not([hidden]) .name";
const TICK = 250; // ms
const SETTLE_TIME = 400; // ms in which a press was still aimed at the previous content of that place

/**
 * @typedef {object} Options
 * @property {string} [symbol] in icons.svg
 * @property {number} [rank]
 * @property {boolean} [lasting]
 * @property {boolean} [reminds]
 * @property {string} [panel] has the same content, so that opening it ends the notice
 * @property {(HTMLElement | false)[]} [actions]
 */

/** @type {ToastQueue<import("./toastqueue.js").Entry & {element: HTMLElement, panel?: string}>} */
const queue = new ToastQueue();
let appeared = 0;

export function wireToasts() {
  setInterval(() => {
    if (!document.hidden) queue.advance(TICK, isHeld());
    draw();
    moveIfCovering();
  }, TICK);
  new ResizeObserver(place).observe(byId("tiles"));
  byId("toasts").addEventListener("click", (e) => {
    const byPointer = e.detail > 0;
    if (byPointer && performance.now() - appeared < SETTLE_TIME) e.stopPropagation();
  }, { capture: true });
}

/**
 * Queues a notice, or replaces the one with the same name. The caller announces it to screen readers.
 * @param {string} name
 * @param {(Node | string | undefined)[]} content
 * @param {Options} [options]
 */
export function showToast(name, content, { symbol = "info", rank = INFO, lasting, reminds, panel, actions = [] } = {}) {
  const message = create("p", {}, ...content), label = text("meeting.dismiss");
  const close = create("button", { type: "button", className: "plain", title: label }, icon("close"));
  const element = create("div", { id: name + "-toast", className: "toast " + symbol }, icon(symbol),
    create("div", {}, message, actions.some(Boolean) && create("div", { className: "actions" }, ...actions)), close);
  if (panel) message.onclick = () => openPanel(panel);
  element.onclick = (e) => {
    if (e.target instanceof Element && e.target.closest("button")) queue.remove((t) => t.element === element);
    draw();
  };
  queue.add({ name, rank, lasting, reminds, panel, element, length: message.textContent?.length ?? 0 });
  if (rank === FEEDBACK && !isHeld()) queue.promote(name);
  draw();
}

/** @param {string} name of a queued notice that the user has requested. It is shown immediately, and gets the focus. */
export function revealToast(name) {
  queue.promote(name);
  draw();
  if (document.activeElement?.matches(":focus-visible")) byId("toasts").querySelector("button")?.focus();
}

/** @param {string} name */
export const hasToast = (name) => queue.entries.some((t) => t.name === name);

/** @param {string} [name] without one, all notices end */
export function hideToast(name) {
  queue.remove((t) => !name || t.name === name);
  draw();
}

const isHeld = () => isHovered(byId("toasts")) || byId("toasts").matches(":focus-within");

function draw() {
  queue.remove((t) => !!t.panel && isPanelOpen(t.panel));
  const slot = byId("toasts"), element = queue.entries[0]?.element ?? null;
  if (slot.firstElementChild === element) return;
  keepFocus(() => slot.replaceChildren(element ?? ""));
  appeared = performance.now();
  place();
}

/** @param {string} selector of tiles or their parts */
const measureAll = (selector) => [...byId("tiles").querySelectorAll(selector)].map((e) => e.getBoundingClientRect());

/** Moves a notice that covers the speaker or a name, unless the user is about to press it. */
function moveIfCovering() {
  const slot = byId("toasts");
  if (!slot.firstElementChild) return;
  if (isHeld() || slot.matches(":active, .over-header")) return;
  const before = slot.getBoundingClientRect();
  if (measureAll(`.speaker:not([hidden]), ${NAMES}`).every((rect) => measureOverlap(before, rect) === 0)) return;
  place();
  const after = slot.getBoundingClientRect();
  if (after.top !== before.top || after.left !== before.left) appeared = performance.now();
}

function place() {
  const slot = byId("toasts"), box = byId("tiles").getBoundingClientRect();
  if (!slot.firstElementChild) return;
  slot.className = "";
  slot.style.setProperty("--space", `${box.width}px`);
  const tiles = [...byId("tiles").querySelectorAll(".tile:not([hidden])")].map((tile) => (
    { rect: tile.getBoundingClientRect(), speaker: tile.matches(".speaker"), camera: tile.matches(".seen:not(.self)") }));
  const at = placeToast(slot.getBoundingClientRect(), box, tiles, measureAll(NAMES));
  if (at) slot.style.setProperty("--place", `${at.top}px auto auto ${at.left}px`);
  else slot.className = "over-header";
}
