// The dialog in which the user changes the own name.

import { byId, dialogById, inputById } from "./elements.js";
import { storePreferences } from "./preferences.js";

/** @param {import("./types.js").Session} session */
export function showRename({ client, people, run }) {
  const field = inputById("new-name");
  field.value = people.get(client()?.id ?? "")?.name ?? "";
  byId("rename-form").onsubmit = () => run(async (c) => {
    const name = field.value.trim();
    await c.rename(name);
    storePreferences("dragoman-lobby", { name });
  });
  dialogById("renaming").showModal();
  field.select();
}
