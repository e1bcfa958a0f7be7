// The form that creates a room.

import { act } from "./common.js";
import { byId } from "./table.js";

byId("create").onsubmit = async (e) => {
  e.preventDefault();
  await act("POST", "rooms", {
    id: byId("new-room").value, password: byId("new-password").value || undefined,
    keep: byId("new-keep").checked, waiting_room: byId("new-waiting").checked,
  });
  if (!byId("problem").textContent) /** @type {HTMLFormElement} */ (e.target).reset();
};
