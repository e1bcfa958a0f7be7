// Requests a room's state. The document runs this module first, so that the link's room is requested while the others load.

import { ownURL } from "./address.js";
import { linked } from "./links.js";

/** @import {Link} from "./rooms.js" */

const MAX_AGE = 5000; // ms

/** @param {Link} link */
export const isWellFormed = ({ invite, key }) => /^[\w-]*$/.test(invite ?? key ?? "");

/** @param {Link} link */
function fetchRoom({ room = "", key, invite }) {
  const credential = invite ? "Invite " + invite : key && "Bearer " + key;
  return fetch("lobby/room.json?" + new URLSearchParams({ room }), { headers: credential ? { Authorization: credential } : {} }).catch(() => null);
}

const own = globalThis.window?.history && linked(ownURL());
let early = own && isWellFormed(own) ? { response: fetchRoom(own), at: Date.now() } : null;

/**
 * @param {Link} link must be well-formed
 * @returns {Promise<Response | null>} null if the server is unreachable
 */
export function requestRoom(link) {
  const ready = early && Date.now() - early.at < MAX_AGE && JSON.stringify(link) === JSON.stringify(own) && early.response;
  early = null;
  return ready || fetchRoom(link);
}
