// The single-key shortcuts, and the menu item that turns them off (WCAG 2.1.4).

import { byId } from "./elements.js";
import { showStatus } from "./notices.js";
import { loadPreferences, storePreferences } from "./preferences.js";
import { text } from "./texts.js";
import { isEscape, routeKey, wireTyping } from "./typing.js";

const STORAGE = "dragoman-keyboard";

/** @type {Map<string, HTMLElement>} by the key that their attribute aria-keyshortcuts names in the document */
const buttons = new Map();
let enabled = true;

/**
 * Returns the key's Latin letter. On a layout with another script, that is the letter at the key's position on a US keyboard.
 * @param {{key: string, code: string}} e
 */
export const shortcutOf = ({ key, code }) => (/^[ -~]*$/.test(key) ? key.toUpperCase() : code.replace("Key", ""));

export function wireShortcuts() {
  for (const button of document.querySelectorAll("button")) {
    const key = button.getAttribute("aria-keyshortcuts");
    if (key) buttons.set(key, button);
  }
  setEnabled(loadPreferences(STORAGE).shortcuts !== "off");
  byId("shortcuts").onclick = () => {
    setEnabled(!enabled);
    storePreferences(STORAGE, { shortcuts: enabled ? "on" : "off" });
    showStatus(text(enabled ? "shortcuts.on" : "shortcuts.off"));
  };
  wireTyping();
  addEventListener("keydown", pressShortcut);
}

/** @param {boolean} on tooltips and screen readers name a key only while it works */
function setEnabled(on) {
  enabled = on;
  byId("shortcuts-label").textContent = text(on ? "shortcuts.turnOff" : "shortcuts.turnOn");
  for (const [key, button] of buttons) {
    if (on) button.setAttribute("aria-keyshortcuts", key);
    else button.removeAttribute("aria-keyshortcuts");
    if (button.title) button.title = button.title.replace(` (${key})`, "") + (on ? ` (${key})` : "");
  }
}

/** @param {KeyboardEvent} e has no key if the browser's autofill has sent it */
function pressShortcut(e) {
  if (!e.key || e.ctrlKey || e.metaKey || e.altKey || document.querySelector("dialog[open]")) return;
  const route = routeKey(e);
  updateNotice(route === "dropped", isEscape(e));
  if (route !== "command" || e.repeat) return;
  const button = findButton(e);
  if (!button) return;
  e.preventDefault();
  button.click();
}

/** @param {KeyboardEvent} e */
function findButton(e) {
  const button = enabled && !byId("meeting").hidden ? buttons.get(shortcutOf(e)) : undefined;
  return button?.hidden ? undefined : button;
}

/**
 * Shows the notice once for a run of dropped keys, so that a screen reader does not repeat it.
 * @param {boolean} dropped
 * @param {boolean} resumed
 */
function updateNotice(dropped, resumed) {
  const isShown = byId("status").textContent === text("shortcuts.paused");
  if (dropped && !isShown) showStatus(text("shortcuts.paused"));
  if (resumed && isShown) showStatus("");
}
