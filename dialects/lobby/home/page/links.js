// The dialog with the links to a room.

import { loadAccess } from "./access.js";
import { request, roomPath } from "./api.js";
import { formatMoment, text } from "./texts.js";
import { button, byId, confirmAction, create, describeMailError, field, handle, openDialog } from "./ui.js";

/** @import {Address, Link, Room} from "./api.js" */

const addressHints = /** @type {const} */ ({
  everyone: "links.waits", uninvited: "links.waits", nobody: "links.admits", invitees_wait: "links.refuses", invitees_enter: "links.refuses",
});

/** @param {Link} link */
export function describeLink({ mailed_to: address, url, created, expires }) {
  if (address) return text("links.personal", { address });
  const validity = describeValidity(expires);
  return url && created ? text("links.identified", { validity, time: formatMoment(created), end: url.slice(-4) }) : validity;
}

/** @param {string} [expires] */
function describeValidity(expires) {
  if (!expires) return text("links.permanent");
  return text(Date.parse(expires) < Date.now() ? "links.expired" : "links.until", { time: formatMoment(expires) });
}

/**
 * @param {HTMLElement} result the dialog's status line
 * @param {string | undefined} url
 * @param {string} label
 * @param {...(HTMLElement | false)} actions
 */
export function renderLink(result, url, label, ...actions) {
  if (!url) return create("li", { className: "without-url" }, create("span", { className: "hint" }, label), ...actions);
  const input = create("input", { value: url, readOnly: true });
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(url);
      result.textContent = text("links.copied");
    } catch {
      input.select();
      result.textContent = text("links.copyFailed");
    }
  };
  return create("li", {}, create("label", {}, create("span", {}, label), input), button("links.copy", label, copy, ""), ...actions);
}

/**
 * @param {Room} room
 * @param {Address} [address]
 */
function showAddress(room, address) {
  const label = text("address.label"), path = roomPath(room) + "/address";
  const show = (/** @type {Address & import("./api.js").Saved} */ changed) => {
    showAddress(room, changed);
    byId("links-title").focus();
    byId("links-result").textContent = describeMailError(changed) || text("saved");
  };
  if (!address) {
    const add = handle(async () => show(await request("POST", path)));
    byId("address").replaceChildren(create("li", {}, create("button", { type: "button", onclick: add }, text("address.create"))));
    return;
  }
  const replace = async () => show(await request("PUT", path, { knocking: address.knocking, replace: true }));
  const row = renderLink(byId("links-result"), address.url, label,
    button("address.replace", label, () => confirmAction("replaceAddress", label, replace), "danger"));
  byId("address").replaceChildren(row);
}

/** @param {Room} room */
async function loadLinks(room) {
  const path = roomPath(room) + "/links";
  /** @type {{items?: Link[], revoked?: Link[], open_url?: string, address?: Address}} */
  const { items = [], revoked = [], open_url: open, address } = await request("GET", path);
  byId("address").hidden = !!open && !address;
  showAddress(room, address);
  const renderItem = (/** @type {Link} */ link) => {
    const label = link.url ? describeLink(link) : text("links.personalRevoked", { address: link.mailed_to ?? "" });
    const revoke = async () => {
      await request("DELETE", `${path}/${link.id}`);
      await loadLinks(room);
      byId("links-result").textContent = text("links.revoked");
    };
    const replace = async () => {
      const saved = await request("PUT", `${path}/${link.id}`);
      await loadLinks(room);
      byId("links-result").textContent = `${text(saved.mailed ? "links.mailed" : "links.notMailed")} ${describeMailError(saved)}`.trim();
    };
    return renderLink(byId("links-result"), link.url, label,
      !!link.mailed_to && button("address.replace", label, () => confirmAction("replaceLink", label, replace), "danger"),
      !!link.url && button("links.revoke", label, () => confirmAction("revokeLink", label, revoke), "danger"));
  };
  byId("link-list").replaceChildren(...[...items, ...revoked].map(renderItem));
  if (open) byId("link-list").prepend(renderLink(byId("links-result"), open, text("links.open")));
}

/**
 * @param {Room} room
 * @param {string} title
 */
export async function showLinks(room, title) {
  const path = roomPath(room) + "/links";
  const [{ waits }] = await Promise.all([loadAccess(room), loadLinks(room)]);
  byId("links-hint").textContent = text(addressHints[waits]);
  Object.assign(byId("more-links"), { open: false });
  byId("new-link").onsubmit = handle(async () => {
    await request("POST", path, { days: Number(field("days").value) });
    await loadLinks(room);
    byId("links-result").textContent = text("links.created");
  });
  openDialog("links", text("links.title", { title }));
}
