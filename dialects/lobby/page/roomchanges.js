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
  return was.chat && room.chat ? describeChatChange(was.chat, room.chat) : "";
}

/**
 * @param {import("./signalling.js").ChatRules} was
 * @param {import("./signalling.js").ChatRules} chat
 */
function describeChatChange(was, chat) {
  if (chat.sparesModerators && !was.sparesModerators) return text("chat.restricted");
  if (chat.off !== was.off) return text(chat.off ? "chat.off" : "chat.on");
  return chat.shared && !was.shared ? text("chat.shared") : "";
}
