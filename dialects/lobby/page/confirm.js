// The dialog that asks before an action which is hard to undo.

import { byId, dialogById } from "./elements.js";

/**
 * @param {string} title
 * @param {string} consequence
 * @param {string} action the label of the confirming button
 * @returns {Promise<boolean>}
 */
export function confirmAction(title, consequence, action) {
  const dialog = dialogById("confirm");
  byId("confirm-title").textContent = title;
  byId("confirm-text").textContent = consequence;
  byId("confirm-ok").textContent = action;
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => { dialog.onclose = () => resolve(dialog.returnValue === "ok"); });
}
