// The notices for changes of the room's rules.

import { text } from "./texts.js";

/**
 * Returns the notice for a change, or "". controls.js notifies a user whose own microphone is affected.
 * @param {import("./signalling.js").Room} was
 * @param {import("./signalling.js").Room} room
 */
export function describeRoomChange(was, room) {
  if (!was.microphones && room.microphones?.own === false) return text("microphones.othersDisabled");
  if (was.microphones?.own === false && !room.microphones) return text("microphones.enabled");
  return room.chat?.shared && !was.chat?.shared ? text("chat.shared") : "";
}
