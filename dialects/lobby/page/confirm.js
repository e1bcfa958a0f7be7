// The dialog that asks before an action which is hard to undo.

import { byId, dialogById } from "./elements.js";
import { askQuestion } from "./question.js";

/**
 * @param {string} title
 * @param {string} consequence
 * @param {string} action the label of the confirming button
 * @returns {Promise<boolean>}
 */
export async function confirmAction(title, consequence, action) {
  const fillDialog = () => {
    byId("confirm-title").textContent = title;
    byId("confirm-text").textContent = consequence;
    byId("confirm-ok").textContent = action;
  };
  return await askQuestion(dialogById("confirm"), fillDialog, () => true) ?? false;
}
