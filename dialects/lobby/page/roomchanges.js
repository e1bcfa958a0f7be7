// The notices for changes of the room's rules.

import { text } from "./texts.js";

/**
 * Returns the notice for a change, or "". controls.js notifies a user whose own microphone is affected.
 * @param {import("./signalling.js").Room} was
 * @param {import("./signalling.js").Room} room
 * @param {boolean} [moderates]
 */
export function describeRoomChange(was, room, moderates) {
  if (!was.microphones && room.microphones?.own === false) return text("microphones.othersDisabled");
  if (was.microphones?.own === false && !room.microphones) return text("microphones.enabled");
  if (moderates && room.screensLimited && !was.screensLimited) return text("screens.othersLimited");
  const isRestricted = room.chat?.sparesModerators && !was.chat?.sparesModerators;
  if (isRestricted) return text(moderates ? "chat.restrictedOthers" : "chat.restricted");
  return was.chat && room.chat ? describeChatChange(was.chat, room.chat) : "";
}

/**
 * @param {import("./signalling.js").ChatRules} was
 * @param {import("./signalling.js").ChatRules} chat
 */
function describeChatChange(was, chat) {
  if (chat.off !== was.off) return text(chat.off ? "chat.off" : "chat.on");
  return chat.shared && !was.shared ? text("chat.shared") : "";
}
