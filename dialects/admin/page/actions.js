// Runs the operator's actions, and shows the result of each at the bottom of the window.

import { call } from "./api.js";
import { el, open } from "./common.js";
import { isBlocked } from "./controls.js";
import { note } from "./log.js";
import { byId } from "./table.js";

/** @import {Failure} from "./api.js" */

const resultTime = 6000; // ms

let resultTimer = 0;

/** Moves the messages into the open dialog, which covers the rest of the page. */
function placeMessages() {
  const parent = document.querySelector("dialog[open]") ?? document.body;
  if (byId("messages").parentNode !== parent) parent.append(byId("messages"));
}

/** @param {string} text */
export function showProblem(text) {
  byId("problem").textContent = text;
  byId("failure").hidden = !text;
}

/** @param {string} text */
function showResult(text, lasting = false) {
  clearTimeout(resultTimer);
  byId("result").textContent = text;
  if (!lasting) resultTimer = window.setTimeout(() => byId("result").replaceChildren(), resultTime);
}

/**
 * Runs an action and reports its outcome, also in the list of events. It returns undefined after a failure.
 * @template T
 * @param {string} what such as "Kick Ann"
 * @param {() => Promise<T>} run
 */
export async function report(what, run) {
  showProblem("");
  showResult(what + "…", true);
  try {
    const result = await run();
    showResult(what + ": done.");
    note(what + ": done");
    return result;
  } catch (error) {
    if (!open()) return undefined;
    const { status, message } = /** @type {Failure} */ (error);
    const unknown = !status || status === 502 || status === 504; // a proxy has lost the node
    const text = unknown ? `${what}: the result is unknown, because ${status ? "the proxy reports " : ""}${message}.` : `${what} failed: ${message}`;
    showResult("");
    showProblem(text);
    note(text);
    return undefined;
  }
}

/**
 * Reports one request. It returns the response's JSON, {} for an empty response, or undefined after a failure.
 * @param {string} what
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
export const act = (what, method, path, body) => report(what, async () => JSON.parse(await (await call(method, path, body)).text() || "{}"));

/**
 * Runs a control's handler, unless the control is blocked or its previous action still runs.
 * @param {Element} control
 * @param {() => unknown} handle
 */
export async function runOnce(control, handle) {
  if (isBlocked(control) || control.hasAttribute("aria-busy")) return;
  control.setAttribute("aria-busy", "true");
  try {
    await handle();
  } finally {
    control.removeAttribute("aria-busy");
  }
}

/**
 * Returns a button that changes something. A button whose text alternates needs a key.
 * @param {string} text
 * @param {() => unknown} handle
 * @param {{danger?: boolean, key?: string, title?: string, off?: boolean, reads?: boolean}} options with reads, a read-only key suffices
 * @returns {HTMLButtonElement}
 */
export function actionButton(text, handle, { danger, key = text, title, off, reads } = {}) {
  const onclick = (/** @type {Event} */ e) => runOnce(/** @type {Element} */ (e.currentTarget), handle);
  const control = el("button", { type: "button", className: danger ? "danger" : "", onclick }, text);
  Object.assign(control.dataset, { action: reads ? "read" : "", key }, off && { off: "" });
  if (title) control.title = title;
  return control;
}

/**
 * Returns a menu that changes something.
 * @param {string} label
 * @param {HTMLOptionElement[]} options
 * @param {(value: string) => unknown} handle
 * @returns {HTMLSelectElement}
 */
export function actionMenu(label, options, handle) {
  const onchange = (/** @type {Event} */ e) => {
    const menu = /** @type {HTMLSelectElement} */ (e.currentTarget);
    runOnce(menu, () => handle(menu.value));
  };
  const control = el("select", { onchange }, ...options);
  control.setAttribute("aria-label", label);
  control.dataset.action = "";
  return control;
}

/**
 * @param {string} id of a form whose submit button has data-action
 * @param {(form: HTMLFormElement) => unknown} handle
 */
export function onSubmit(id, handle) {
  const form = /** @type {HTMLFormElement} */ (document.getElementById(id));
  form.onsubmit = (e) => {
    e.preventDefault();
    runOnce(form.querySelector("button:not([type])") ?? form, () => handle(form));
  };
}

/**
 * @param {string} id of a button with data-action
 * @param {() => unknown} handle
 */
export function onPress(id, handle) {
  byId(id).onclick = () => runOnce(byId(id), handle);
}

showProblem("");
byId("problem-dismiss").onclick = () => showProblem("");
new MutationObserver(placeMessages).observe(document.body, { subtree: true, attributeFilter: ["open"] });
