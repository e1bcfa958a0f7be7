// The page's use of the hosts' home page, which a node without accounts does not serve.

import { byId } from "./elements.js";
import { text } from "./texts.js";

/**
 * @param {string} path
 * @returns {Promise<any>} undefined after a failure
 */
const callHome = (path, method = "GET") => fetch("lobby/home/api/" + path, { method }).then((r) => (r.ok ? r.json() : undefined)).catch(() => {});

export async function showHomeLink() {
  const session = await callHome("session");
  byId("home").setAttribute("href", "lobby/home/");
  byId("home").hidden = !session?.password && !session?.oidc;
  byId("home").textContent = text(session?.user ? "entrance.home" : "entrance.signIn");
}

/**
 * Returns the link for guests, if the signed-in user owns the room.
 * @param {string} room
 * @returns {Promise<string | undefined>}
 */
export const requestGuestLink = async (room) => (await callHome(`rooms/${encodeURIComponent(room)}/guest-link`, "POST"))?.url;
