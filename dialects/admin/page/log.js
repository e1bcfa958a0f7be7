// The list of events.

import { el } from "./common.js";
import { byId } from "./table.js";

const maxLines = 200;

/** @param {string} text */
export function note(text) {
  const log = byId("log");
  log.prepend(el("li", {}, el("time", {}, new Date().toLocaleTimeString()), text));
  if (log.childElementCount > maxLines) log.lastElementChild?.remove();
}
