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

/** Stores this meeting without the tab's name, which may be that of the browser's previous user. */
function storeOwnReturn() {
  const url = new URL(ownURL());
  url.searchParams.delete("name");
  storeReturn(url.href);
}

/** @param {{attends_only?: boolean} | null} [user] */
export const mayHost = (user) => !!user && !user.attends_only;

let wasHost = false;

/** @returns {Promise<{name: string, attends_only?: boolean} | undefined>} the signed-in user */
export async function showHomeLink() {
  storeReturn("");
  const session = await callHome("session");
  wasHost = mayHost(session?.user);
  byId("home").setAttribute("href", "lobby/home/");
  byId("home").hidden = !session?.password && !session?.oidc;
  byId("home").textContent = text(session?.user ? "entrance.home" : "entrance.signIn");
  return session?.user ?? undefined;
}

/**
 * Stores a room for the signed-in user, as Start a meeting on the home page does. A failure must not turn a host into a guest,
 * so it throws.
 * @returns {Promise<{room: string, name: string} | undefined>} undefined for a guest, and for an account that may not host
 */
export async function storeRoom() {
  const session = await callHome("session");
  if (!session?.user && wasHost) throw new Error(text(session ? "entrance.signedOut" : "refused.unavailable"));
  if (!wasHost && !mayHost(session?.user)) return undefined;
  const { name } = session.user, body = JSON.stringify({ title: text("entrance.startTitle", { name }), waiting_room: true });
  const saved = await fetch("lobby/home/api/rooms", { method: "POST", body }).then((r) => r.json()).catch(() => {});
  if (!saved?.room) throw new Error(saved?.error ? text("refused.other", { reason: saved.error }) : text("server.unreachable"));
  return { room: saved.room, name };
}

/**
 * Makes a sign-in return to this meeting, and offers it to a visitor who is not signed in.
 * @param {boolean} useful an account may admit the visitor
 */
export async function offerSignIn(useful) {
  const offered = useful && await callHome("session").then((s) => !s?.user && (s?.password || s?.oidc));
  byId("sign-in").hidden = !offered;
  byId("sign-in").setAttribute("href", "lobby/home/");
  byId("sign-in").onclick = byId("home").onclick = offered ? storeOwnReturn : null;
}

/**
 * Gives a room an address, if the signed-in user owns it.
 * @param {string} room
 */
export const createAddress = (room) => callHome(`rooms/${encodeURIComponent(room)}/address`, "POST");
