// The buttons that end a room's meeting, and that delete a kept room.

import { act, el } from "./common.js";
import { labelOf } from "./overview.js";

/**
 * Returns the buttons for a room. Each asks for confirmation.
 * @param {Parameters<typeof labelOf>[0] & {deletable?: boolean}} room
 */
export function closeButtons(room) {
  const path = "rooms/" + encodeURIComponent(room.id), label = labelOf(room);
  const close = button("End meeting", `End the meeting in ${label} and disconnect all participants?`, "POST", path + "/close");
  if (!room.deletable) return [close];
  const question = `Delete ${label} with its passwords, chat, bans, links, PIN and stream keys? A running meeting ends. This cannot be undone.`;
  return [close, button("Delete room", question, "DELETE", path + "?strict=true")];
}

/**
 * @param {string} text
 * @param {string} question
 * @param {string} method
 * @param {string} path
 */
function button(text, question, method, path) {
  return el("button", { type: "button", className: "danger", textContent: text, onclick: () => confirm(question) && act(method, path) });
}
