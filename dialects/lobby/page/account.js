// The page's use of the hosts' home page, which a node without accounts does not serve.

import { ownURL } from "./address.js";
import { byId } from "./elements.js";
import { text } from "./texts.js";

/**
 * @param {string} path
 * @returns {Promise<any>} undefined after a failure
 */
const callHome = (path, method = "GET") => fetch("lobby/home/api/" + path, { method }).then((r) => (r.ok ? r.json() : undefined)).catch(() => {});

/**
 * Sets the meeting to which the home page returns after a sign-in. The tab stores it, so it survives the redirects of single
 * sign-on, and no link can set it.
 * @param {string} url
 */
function storeReturn(url) {
  try {
    sessionStorage.setItem("dragoman-return", url);
  } catch { /* a browser that blocks storage also blocks the session cookie */ }
}

export const findUserName = async () => (await callHome("session"))?.user?.name ?? "";

export async function showHomeLink() {
  storeReturn("");
  const session = await callHome("session");
  byId("home").setAttribute("href", "lobby/home/");
  byId("home").hidden = !session?.password && !session?.oidc;
  byId("home").textContent = text(session?.user ? "entrance.home" : "entrance.signIn");
}

/**
 * Makes a sign-in return to this meeting, and offers it to a visitor who is not signed in.
 * @param {boolean} useful an account may admit the visitor
 */
export async function offerSignIn(useful) {
  const offered = useful && await callHome("session").then((s) => !s?.user && (s?.password || s?.oidc));
  byId("sign-in").hidden = !offered;
  byId("sign-in").setAttribute("href", "lobby/home/");
  byId("sign-in").onclick = byId("home").onclick = offered ? () => storeReturn(ownURL()) : null;
}

/**
 * Gives a room an address, if the signed-in user owns it.
 * @param {string} room
 */
export const createAddress = (room) => callHome(`rooms/${encodeURIComponent(room)}/address`, "POST");
