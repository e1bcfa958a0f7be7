// The dialog that opens the client of a dialect in the same room.

import { findAddress, formatLink } from "./address.js";
import { byId, create, dialogById, isPressed } from "./elements.js";
import { loadAddress } from "./invitation.js";
import { text } from "./texts.js";

/**
 * Returns the URL at which a dialect's client joins as a guest. Its microphone is off, because it would echo this tab.
 * @param {string} page the URL of this page
 * @param {import("./rooms.js").Link} address
 * @param {string} room the room's ID
 * @param {import("./rooms.js").Dialect} dialect
 * @param {boolean} camera whether the user's camera is on
 */
export function formatClientLink(page, { invite, key }, room, { name, title }, camera) {
  const url = new URL(formatLink(page, invite && name === "k3k" ? { invite } : { room, key }));
  const parameters = { view: "developer", dialect: name, name: text("clients.guest", { title }), audio: "0", autojoin: "1" };
  for (const [parameter, value] of Object.entries(parameters)) url.searchParams.set(parameter, value);
  if (!camera) url.searchParams.set("video", "0");
  if (invite && name !== "k3k") url.hash = "code=" + invite;
  return url.href;
}

/**
 * @param {import("./invitation.js").Visit} visit
 * @param {string} room the room's ID
 * @param {import("./rooms.js").Dialect[]} dialects
 */
export async function showOtherClients(visit, room, dialects) {
  await loadAddress(visit);
  const address = findAddress(visit.link, visit.room), dialog = dialogById("clients"), camera = !isPressed("mute-video");
  byId("client-links").replaceChildren(...dialects.map((d) => create("a", {
    href: formatClientLink(location.href, address, room, d, camera), target: "_blank", rel: "noopener", onclick: () => dialog.close(),
  }, d.title)));
  dialog.showModal();
}
