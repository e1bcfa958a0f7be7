// Looks up a room before joining it, and selects the dialect for it.

import { text } from "./texts.js";

/** @typedef {{name: string, title: string, path: string, creates: boolean}} Dialect */

/**
 * @typedef {object} RoomState
 * @property {boolean} exists
 * @property {boolean} password
 * @property {boolean} link_invalid
 * @property {string} [title]
 * @property {boolean} [waiting_room]
 * @property {string} [guest_key]
 */

/**
 * @param {string} room
 * @param {string} [key] of an operator's link
 * @returns {Promise<RoomState>}
 */
export async function lookUpRoom(room, key) {
  if (key && !/^[\w-]+$/.test(key)) return { exists: true, password: false, link_invalid: true };
  const response = await fetch("lobby/room.json?" + new URLSearchParams({ room }), { headers: key ? { Authorization: "Bearer " + key } : {} })
    .catch(() => { throw new Error(text("server.unreachable")); });
  if (response.status >= 500) throw new Error(text("refused.unavailable"));
  if (!response.ok) throw new Error(text("refused.other", { reason: (await response.text()).trim() }));
  return response.json();
}

/** The dialects, from the most capable. NkMEDIA needs an account and LiveKit a token, which guests rarely have. */
const RANKING = ["k3k", "ahoy", "spreed", "asn", "nkmedia", "livekit"];

/**
 * Returns the enabled dialect that can do most in a room.
 * @param {Dialect[]} enabled
 * @param {{waits?: boolean, creates?: boolean}} [needs] the room has a waiting room, or must be created
 * @returns {Dialect | undefined}
 */
export function pickDialect(enabled, { waits, creates } = {}) {
  const ranked = RANKING.flatMap((name) => enabled.find((d) => d.name === name) ?? []);
  if (creates) return ranked.find((d) => d.creates && d.name !== "livekit");
  return ranked.find((d) => !waits || d.name !== "asn") ?? ranked[0];
}
