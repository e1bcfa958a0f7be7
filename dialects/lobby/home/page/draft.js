// The editor's unsaved input. The tab stores it, so that it survives the browser's Back, a reload and a new sign-in.

import { text } from "./texts.js";
import { byId, confirmAction, dialog, field } from "./ui.js";

/** @typedef {{account?: string, editor: import("./editor.js").Editor, values: Record<string, string>}} Draft */

const STORAGE_KEY = "dragoman-draft";
const fieldIDs = ["title", "starts", "minutes", "repeat", "until", "about", "invitees", "co-hosts", "waits"];

const readValues = () => Object.fromEntries(fieldIDs.map((id) => [id, field(id).value]));

/** @type {Draft | undefined} */
let current;
try {
  current = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null") ?? undefined;
} catch {
  // The browser blocks storage.
}

/** @param {Draft} [draft] */
function storeDraft(draft) {
  current = draft;
  try {
    if (draft) sessionStorage.setItem(STORAGE_KEY, JSON.stringify(draft));
    else sessionStorage.removeItem(STORAGE_KEY);
  } catch {
    // The draft then lasts as long as this document.
  }
}

export const deleteDraft = () => storeDraft();

/**
 * Returns the draft of an account, and deletes that of another one.
 * @param {string} [account]
 */
export function findDraft(account) {
  if (!account || current?.account !== account) deleteDraft();
  return current;
}

/** Closes the editor, after a confirmation if it has unsaved input. */
function leaveEditor() {
  if (!current) return dialog("editor").close();
  confirmAction("discardInput", text("discardInput.title"), async () => {
    deleteDraft();
    dialog("editor").close();
  });
}

let closesConfirmation = false; // true while the browser handles that Escape

/**
 * Without a new click or key, a browser closes a dialog regardless of preventDefault, and one Escape closes both the
 * confirmation and the editor.
 * @param {Event} event
 */
function handleEscape(event) {
  if (!current) return;
  const asks = !closesConfirmation;
  event.preventDefault();
  setTimeout(() => {
    if (!dialog("editor").open) dialog("editor").showModal();
    if (asks) leaveEditor();
  });
}

/**
 * Stores each change of the editor's fields, which must show the unchanged form. It returns a function that stores the draft again.
 * @param {Omit<Draft, "values">} draft
 * @param {Draft["values"]} [values] earlier input, which replaces that of the fields
 */
export function trackDraft(draft, values) {
  const unchanged = JSON.stringify(readValues());
  const update = () => storeDraft(JSON.stringify(readValues()) === unchanged ? undefined : { ...draft, values: readValues() });
  for (const [id, value] of Object.entries(values ?? {})) {
    if (field(id).value === value) continue;
    field(id).value = value;
    for (const type of ["input", "change"]) field(id).dispatchEvent(new Event(type));
  }
  update();
  byId("editor-form").oninput = byId("editor-form").onchange = () => dialog("editor").open && update(); // closing can end an edit
  byId("editor-back").onclick = leaveEditor;
  dialog("editor").oncancel = handleEscape;
  dialog("confirm").oncancel = () => {
    closesConfirmation = true;
    setTimeout(() => { closesConfirmation = false; });
  };
  return update;
}
