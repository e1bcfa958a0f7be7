// The dialog in which the user changes the own name, or a moderator that of a guest.

import { byId, dialogById, inputById } from "./elements.js";
import { requireTarget } from "./people.js";
import { storePreferences } from "./preferences.js";
import { text } from "./texts.js";

/** @param {import("./types.js").Session} session */
export function showRename({ client, people, run }) {
  askName(text("rename.title"), people.get(client()?.id ?? "")?.name ?? "", (name) => run(async (c) => {
    await c.rename(name);
    storePreferences("dragoman-lobby", { name });
  }));
}

/**
 * @param {import("./types.js").Session} session
 * @param {import("./people.js").PersonRef} guest
 */
export function showRenameGuest(session, guest) {
  askName(text("rename.guestTitle", { name: guest.name }), guest.name, (name) => (
    session.run((c) => c.renameGuest(requireTarget(session, guest, { anyRoom: true }), name))));
}

/**
 * @param {string} title
 * @param {string} current
 * @param {(name: string) => unknown} onsubmit
 */
function askName(title, current, onsubmit) {
  const field = inputById("new-name"), dialog = dialogById("renaming");
  field.value = current;
  byId("renaming-title").textContent = title;
  byId("rename-form").onsubmit = (e) => {
    e.preventDefault();
    dialog.close(); // first, so that a failure appears in the status line
    onsubmit(field.value.trim());
  };
  dialog.showModal();
  field.select();
}
