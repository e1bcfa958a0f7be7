// The dialog with the link to the room and its dial-in number.

import { createAddress } from "./account.js";
import { findAddress, formatLink, showAddress } from "./address.js";
import { copyText } from "./clipboard.js";
import { byId, create, dialogById, inputById } from "./elements.js";
import { lookUpRoom } from "./rooms.js";
import { text } from "./texts.js";

/**
 * @typedef {object} Visit
 * @property {import("./rooms.js").Link} link
 * @property {Partial<import("./rooms.js").RoomState>} room
 * @property {{create: boolean, password: string}} want
 */

/**
 * Returns the meeting's address, which the host may have replaced since the user has joined.
 * @param {Visit} visit
 */
export async function loadAddress(visit) {
  if (visit.room.account && visit.room.room) await createAddress(visit.room.room);
  const current = await lookUpRoom(visit.link).catch(() => {});
  const storeFailed = visit.room.meeting && !current?.meeting; // then the address is missing too
  const accessible = current?.exists && !current.link_invalid && !current.needs_link;
  if (accessible && !storeFailed) visit.room = current;
  if (!history.state) return formatLink(location.href, findAddress(visit.link, visit.room)); // the developer view
  showAddress(visit.link, visit.room);
  return location.href;
}

/**
 * @param {Partial<import("./signalling.js").Room> | undefined} room
 * @param {boolean} isAddress whether the link is the meeting's address
 */
function showWhoWaits(room, isAddress) {
  const waits = room?.waitingRoom || isAddress && room?.waits === "uninvited";
  byId("invite-waits").hidden = room?.waitingRoom === undefined;
  byId("invite-waits").textContent = text(waits ? "invite.waits" : "invite.admits");
}

/**
 * @param {Visit} visit
 * @param {import("./types.js").Client | null} client
 */
export async function showInvitation(visit, client) {
  const link = inputById("invite-link");
  /** @type {string[][]} */
  let details = [];
  link.value = await loadAddress(visit);
  const { room, want } = visit, hasKey = !!new URL(link.value).hash;
  const needsPassword = room.password && !room.no_password || want.create && want.password;
  byId("invite-password").hidden = hasKey || !needsPassword;
  byId("invite-closed").hidden = hasKey || !room.invitees_only;
  showWhoWaits(byId("invite-closed").hidden ? client?.room : undefined, !!room.address);
  byId("invite-result").textContent = "";
  byId("dial-in").replaceChildren();
  byId("invite-copy").onclick = () => copyText([link.value, ...details.map((pair) => pair.join(": "))].join("\n"), link, byId("invite-result"));
  dialogById("invitation").showModal();
  const dialIn = await client?.dialIn?.();
  if (!dialIn) return;
  if (dialIn === "unproven") {
    byId("invite-result").textContent = text("invite.unproven");
    return;
  }
  details = [[text("invite.tel"), dialIn.tel], [text("invite.id"), dialIn.id], [text("invite.pin"), dialIn.password]];
  byId("dial-in").replaceChildren(...details.flatMap(([name, value]) => [create("dt", {}, name), create("dd", {}, value)]));
}
