// Looks up a room before joining it, and selects the client for it.

import { isWellFormed, requestRoom } from "./roomrequest.js";
import { text } from "./texts.js";

/** @typedef {{name: string, title: string, path: string, creates?: boolean, module?: string}} Dialect */
/** @typedef {{room?: string, key?: string, invite?: string}} Link */

/**
 * @typedef {object} RoomState
 * @property {boolean} exists
 * @property {boolean} password
 * @property {boolean} link_invalid
 * @property {string} [title]
 * @property {boolean} [waiting_room]
 * @property {string} [guest_key]
 * @property {boolean} [account]
 * @property {boolean} [needs_link]
 * @property {boolean} [no_password]
 * @property {boolean} [refused]
 * @property {string} [room]
 * @property {string} [address]
 * @property {boolean} [invitees_only]
 * @property {MeetingState} [meeting]
 */

/**
 * @typedef {{state: "ahead" | "empty" | "running" | "over" | "cancelled", starts?: string, ends: string, skipped?: string,
 *   all_day?: boolean, zone?: string}} MeetingState
 */

/**
 * @param {Link} link
 * @returns {Promise<RoomState>}
 */
export async function lookUpRoom(link) {
  if (!isWellFormed(link)) return { exists: false, password: false, link_invalid: true };
  const response = await requestRoom(link);
  if (!response) throw new Error(text("server.unreachable"));
  if (response.status >= 500) throw new Error(text("refused.unavailable"));
  if (!response.ok) throw new Error(text("refused.other", { reason: (await response.text()).trim() }));
  return response.json();
}

/** @type {Dialect} */
const MEETING_VIEW = { name: "lobby", title: "Lobby", path: "", module: "meetingclient" };

/** The dialects whose clients can ask for an access code, an account or a token. */
const WITH_LOGIN = ["spreed", "nkmedia", "livekit"];

/**
 * Returns the client for a visitor who has not chosen a dialect. That is the meeting view's, unless the server would refuse it.
 * @param {{dialects: Dialect[], by_name: boolean, creates: boolean}} server
 * @param {{granted?: boolean, creates?: boolean}} needs the visitor has a link, an invitation or an account; the room must be created
 * @returns {Dialect | undefined}
 */
export function pickDialect(server, { granted, creates }) {
  if (creates ? server.creates : granted || server.by_name) return MEETING_VIEW;
  return WITH_LOGIN.flatMap((name) => server.dialects.find((d) => d.name === name) ?? []).find((d) => !creates || d.creates && d.name === "spreed");
}
