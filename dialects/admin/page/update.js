// Updates the page in place, so that an update neither takes a click nor moves the focus.

import { syncControls } from "./controls.js";

const maxHold = 4000; // ms, in case the release is not reported
const touchClickDelay = 350; // ms that a click can follow the end of a touch

/** @type {Map<string, () => void>} the latest deferred change of each element */
const deferred = new Map();
let pressed = false;
let releaseTimer = 0;

function release() {
  pressed = false;
  const changes = [...deferred.values()];
  deferred.clear();
  for (const change of changes) change();
}

/** @param {number} ms */
function releaseAfter(ms) {
  clearTimeout(releaseTimer);
  releaseTimer = window.setTimeout(release, ms);
}

function press() {
  pressed = true;
  releaseAfter(maxHold);
}

/**
 * Runs a change of the layout now or, while a button is pressed, after its click.
 * @param {string} name a later change with this name replaces a deferred one
 * @param {() => void} change
 */
export function afterPress(name, change) {
  if (pressed) deferred.set(name, change);
  else change();
}

export const dropDeferred = () => deferred.clear();

/**
 * Returns a node's identity among its siblings. A row or a button never becomes another one.
 * @param {Node} node
 */
function keyOf(node) {
  if (!(node instanceof Element)) return node.nodeName;
  const implicit = node.matches("tbody > tr, button, a") ? node.closest("a")?.getAttribute("href") ?? node.textContent : "";
  return `${node.nodeName} ${node.getAttribute("data-key") ?? node.getAttribute("data-id") ?? implicit}`;
}

/**
 * @param {Element} old
 * @param {Element} next
 */
function patchAttributes(old, next) {
  const ofControls = old.hasAttribute("data-action") ? ["disabled", "aria-disabled", "aria-busy"] : [];
  for (const { name } of [...old.attributes]) if (!next.hasAttribute(name) && !ofControls.includes(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
}

/**
 * @param {Node} old
 * @param {Node} next
 */
function patchNode(old, next) {
  if (!(old instanceof Element && next instanceof Element)) {
    if (old.nodeValue !== next.nodeValue) old.nodeValue = next.nodeValue;
    return;
  }
  const selected = next instanceof HTMLSelectElement ? next.value : "";
  patchAttributes(old, next);
  patchChildren(old, [...next.childNodes]);
  if (old instanceof HTMLElement && next instanceof HTMLElement) Object.assign(old, { onclick: next.onclick, onchange: next.onchange });
  if (old instanceof HTMLSelectElement && old.value !== selected && !old.hasAttribute("aria-busy")) old.value = selected;
}

/**
 * @param {Element} parent
 * @param {Node[]} wanted
 */
function patchChildren(parent, wanted) {
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const child of parent.childNodes) {
    const key = keyOf(child);
    if (!unused.get(key)?.push(child)) unused.set(key, [child]);
  }
  const children = wanted.map((next) => {
    const old = unused.get(keyOf(next))?.shift();
    if (old) patchNode(old, next);
    return old ?? next;
  });
  for (const child of [...unused.values()].flat()) child.remove();
  let position = parent.firstChild;
  for (const child of children) {
    // A moved element loses the focus, so its siblings move instead.
    if (child.parentNode === parent && child.contains(document.activeElement)) {
      while (child.previousSibling && position !== child) {
        const passed = /** @type {ChildNode} */ (position);
        position = passed.nextSibling;
        passed.remove();
      }
    }
    if (child === position) position = child.nextSibling;
    else parent.insertBefore(child, position);
  }
}

/**
 * Gives an element new content, and reuses the nodes that it has. Rows and buttons are matched by data-key or data-id, or
 * else by their text. A reused element takes the new onclick and onchange, so these must use the event's target.
 * @param {string} id
 * @param {...(Node | string | null | undefined | false)} content
 */
export function update(id, ...content) {
  const box = /** @type {HTMLElement} */ (document.getElementById(id));
  const nodes = content.flatMap((item) => !item ? [] : typeof item === "string" ? new Text(item) : item);
  afterPress(id, () => {
    patchChildren(box, nodes);
    syncControls(box);
  });
}

/**
 * @param {string} id
 * @param {boolean} visible
 */
export const setVisible = (id, visible) => afterPress(id + " hidden", () => document.getElementById(id)?.toggleAttribute("hidden", !visible));

const isSpaceOnButton = (/** @type {KeyboardEvent} */ e) => e.key === " " && e.target instanceof HTMLButtonElement;

addEventListener("pointerdown", (e) => e.button === 0 && press(), true);
addEventListener("pointerup", (e) => releaseAfter(e.pointerType === "mouse" ? 0 : touchClickDelay), true);
addEventListener("keydown", (e) => isSpaceOnButton(e) && press(), true);
addEventListener("keyup", (e) => isSpaceOnButton(e) && releaseAfter(0), true);
for (const type of ["click", "change", "pointercancel"]) addEventListener(type, () => releaseAfter(0), true);
