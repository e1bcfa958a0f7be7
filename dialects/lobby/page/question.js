// Dialogs that ask a question and return the answer.

/**
 * The function that resolves each dialog's latest question. The event `close` comes with the next frame, which can be after the next question.
 * @type {Map<HTMLDialogElement, () => void>}
 */
const resolvers = new Map();

/**
 * Opens a dialog whose confirming button has the value "ok".
 * @template T
 * @param {HTMLDialogElement} dialog
 * @param {() => void} fillDialog
 * @param {() => T} readAnswer
 * @returns {Promise<T | null>} null if the user cancels, or if another question replaces this one
 */
export function askQuestion(dialog, fillDialog, readAnswer) {
  resolvers.get(dialog)?.();
  fillDialog();
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => {
    const resolveQuestion = () => resolve(dialog.returnValue === "ok" ? readAnswer() : null);
    resolvers.set(dialog, resolveQuestion);
    dialog.onclose = () => dialog.open || resolveQuestion();
  });
}
