// The link that the user can pass on, which the address bar shows. The link that the user has followed may be a
// moderator's or a personal one, and moves to the tab's history entry, where it survives a reload.

/** @import {Link, RoomState} from "./rooms.js" */

/** @returns {string} the URL with the user's own credential and parameters */
export const ownURL = () => history.state?.ownURL ?? location.href;

/**
 * @param {string} page the URL of this page
 * @param {Link} link
 */
export function formatLink(page, { room = "", invite, key }) {
  const url = new URL(page);
  url.search = new URLSearchParams(invite ? { invite } : { room }).toString();
  if (new URL(page).searchParams.get("view") === "meeting") url.searchParams.set("view", "meeting"); // for development mode
  url.hash = key ? "key=" + key : "";
  return url.href;
}

/**
 * Returns the link that the holder of a link can pass on.
 * @param {Link} link
 * @param {Partial<RoomState>} state
 * @returns {Link}
 */
export function findAddress({ room, invite, key }, state) {
  if (state.address) return { invite: state.address };
  if (state.room) return { room: state.room };
  if (state.link_invalid) return { room, invite }; // an expired key may be a moderator's
  return { room, invite, key: state.guest_key || key };
}

/**
 * Shows the address in the address bar, and stores the user's own link.
 * @param {Link} link
 * @param {Partial<RoomState>} state
 */
export function showAddress(link, state) {
  if (state.link_invalid && history.state) return;
  const own = new URL(formatLink(location.href, link));
  for (const [name, value] of new URL(ownURL()).searchParams) if (name !== "room" && name !== "invite") own.searchParams.set(name, value);
  history.replaceState({ ownURL: own.href }, "", formatLink(location.href, findAddress(link, state)));
}

/**
 * Stores the user's name for a reload of this tab. Another tab may use another name.
 * @param {string} name
 */
export function storeOwnName(name) {
  if (!history.state) return;
  const own = new URL(ownURL());
  if (name) own.searchParams.set("name", name);
  else own.searchParams.delete("name");
  history.replaceState({ ownURL: own.href }, "");
}

/** Keeps a reload of this tab from joining again. */
export function dropAutojoin() {
  if (!history.state) return;
  const own = new URL(ownURL());
  own.searchParams.delete("autojoin");
  history.replaceState({ ownURL: own.href }, "");
}
