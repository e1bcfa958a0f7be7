// Explains a refusal that a dialect reports like a wrong password.

import { lookUpRoom } from "./rooms.js";
import { text } from "./texts.js";

/** These dialects have one error for a wrong password and a ban. Some also use it for a lock. */
const AMBIGUOUS = ["ahoy", "nkmedia", "spreed"];

/**
 * Returns the reason for a refusal with the code "password", or "" if the visitor should be asked for a password.
 * @param {string} dialect
 * @param {import("./rooms.js").Link} link
 * @param {Partial<import("./rooms.js").RoomState>} room as it was before the join
 * @returns {Promise<string>}
 */
export async function explainDenial(dialect, link, room) {
  if (!AMBIGUOUS.includes(dialect)) {
    if (link.key) return text("entrance.linkInvalid");
    return room.no_password && dialect === "lobby" ? text(room.link_invalid ? "entrance.linkInvalid" : "entrance.needsLink") : "";
  }
  const now = await lookUpRoom(link).catch(() => room); // a password may have been set, or the link revoked
  if (link.key && now.link_invalid) return text("entrance.linkInvalid");
  const needsNoPassword = now.no_password || link.key && dialect !== "spreed"; // a moderator's PIN opens a locked Spreed room
  if (!needsNoPassword) return "";
  return text(dialect === "ahoy" ? "refused.forbidden" : "refused.lockedOrForbidden"); // Ahoy has a status for a lock
}
