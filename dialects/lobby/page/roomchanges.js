// The notices for changes of the room's rules.

import { text } from "./texts.js";

/**
 * Returns the notice for a change, or "". controls.js notifies a user whose own microphone is affected.
 * @param {import("./signalling.js").Room} was
 * @param {import("./signalling.js").Room} room
 * @param {boolean} [moderates]
 */
export function describeRoomChange(was, room, moderates) {
  const microphones = describeMicrophoneChange(was, room);
  if (microphones) return microphones;
  if (moderates && room.screensLimited && !was.screensLimited) return text("screens.othersLimited");
  const isRestricted = room.chat?.sparesModerators && !was.chat?.sparesModerators;
  if (isRestricted) return text(moderates ? "chat.restrictedOthers" : "chat.restricted");
  return was.chat && room.chat ? describeChatChange(was.chat, room.chat) : "";
}

/**
 * @param {import("./signalling.js").Room} was
 * @param {import("./signalling.js").Room} room the rule applies only to the user's room of the meeting
 */
function describeMicrophoneChange(was, room) {
  const hasBreakouts = room.groups.length > 0;
  if (!was.microphones && room.microphones?.own === false) return text(hasBreakouts ? "microphones.othersDisabledHere" : "microphones.othersDisabled");
  if (was.microphones?.own === false && !room.microphones) return text(hasBreakouts ? "microphones.enabledHere" : "microphones.enabled");
  return "";
}

/**
 * @param {import("./signalling.js").ChatRules} was
 * @param {import("./signalling.js").ChatRules} chat
 */
function describeChatChange(was, chat) {
  if (chat.off !== was.off) return text(chat.off ? "chat.off" : "chat.on");
  return chat.shared && !was.shared ? text("chat.shared") : "";
}
