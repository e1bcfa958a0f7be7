// The dialog with the link to the room and its dial-in number.

import { requestGuestLink } from "./account.js";
import { byId, create, dialogById, inputById } from "./elements.js";
import { text } from "./texts.js";

/**
 * The way in which guests reach the user's room. It never contains a password or a moderator's key.
 * @typedef {{room?: string, invite?: string, guestKey?: string, needsPassword?: boolean, account?: boolean}} Access
 */

/**
 * @param {string} page the address of this page
 * @param {Access} access
 */
export function invitationLink(page, { room = "", invite, guestKey }) {
  const url = new URL(page);
  url.search = new URLSearchParams(invite ? { invite } : { room }).toString();
  url.hash = guestKey ? "key=" + guestKey : "";
  return url.href;
}

/**
 * @param {{access: Access, want: {create: boolean, password: string}}} visit
 * @param {import("./types.js").Client | null} client
 */
export async function showInvitation({ access, want }, client) {
  const link = inputById("invite-link");
  /** @type {string[][]} */
  let details = [];
  const guestLink = access.account && client?.room && await requestGuestLink(client.room.id);
  link.value = guestLink || invitationLink(location.href, access);
  byId("invite-password").hidden = !!guestLink || !(access.needsPassword || want.create && want.password);
  byId("invite-result").textContent = "";
  byId("dial-in").replaceChildren();
  byId("invite-copy").onclick = async () => {
    try {
      await navigator.clipboard.writeText([link.value, ...details.map((pair) => pair.join(": "))].join("\n"));
      byId("invite-result").textContent = text("invite.copied");
    } catch {
      link.select();
      byId("invite-result").textContent = text("invite.copyFailed");
    }
  };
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
