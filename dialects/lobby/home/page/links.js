// The dialog with the links to a room or a recording.

import { loadAccess } from "./access.js";
import { request, roomPath } from "./api.js";
import { formatMoment, text } from "./texts.js";
import { button, byId, confirmAction, create, dialog, field, handle, openDialog, report } from "./ui.js";

/** @import {Address, Link, Recording, Room} from "./api.js" */

const addressHints = /** @type {const} */ ({
  everyone: "links.waits", uninvited: "links.waits", nobody: "links.admits", invitees_wait: "links.refuses", invitees_enter: "links.refuses",
});

/** @param {Link} link */
function describeLink({ mailed_to: address, expires }) {
  if (address) return text("links.personal", { address });
  if (!expires) return text("links.permanent");
  return text(Date.parse(expires) < Date.now() ? "links.expired" : "links.until", { time: formatMoment(expires) });
}

/**
 * @param {string} url
 * @param {string} label
 * @param {HTMLElement} [revoke]
 */
function renderLink(url, label, revoke) {
  const input = create("input", { value: url, readOnly: true });
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(url);
      byId("links-result").textContent = text("links.copied");
    } catch {
      input.select();
      byId("links-result").textContent = text("links.copyFailed");
    }
  };
  return create("li", {}, create("label", {}, create("span", {}, label), input), button("links.copy", label, copy, ""), revoke);
}

/**
 * @param {Room} room
 * @param {Address} [address]
 */
function showAddress(room, address) {
  const label = text("address.label"), path = roomPath(room) + "/address";
  const show = (/** @type {Address} */ changed) => {
    showAddress(room, changed);
    byId("links-title").focus();
    byId("links-result").textContent = text("saved");
  };
  if (!address) {
    const add = handle(async () => show(await request("POST", path)));
    byId("address").replaceChildren(create("li", {}, create("button", { type: "button", onclick: add }, text("address.create"))));
    return;
  }
  const replace = async () => show(await request("PUT", path, { knocking: address.knocking, replace: true }));
  const row = renderLink(address.url, label, button("address.replace", label, () => confirmAction("replaceAddress", label, replace), "danger"));
  byId("address").replaceChildren(row);
}

/** @param {Room} room */
async function loadLinks(room) {
  const path = roomPath(room) + "/links";
  /** @type {{items?: Link[], open_url?: string, address?: Address}} */
  const { items = [], open_url: open, address } = await request("GET", path);
  byId("address").hidden = !!open && !address;
  showAddress(room, address);
  byId("link-list").replaceChildren(...open ? [renderLink(open, text("links.open"))] : [], ...items.map((link) => {
    const label = describeLink(link);
    const revoke = async () => {
      await request("DELETE", `${path}/${link.id}`);
      await loadLinks(room);
      byId("links-result").textContent = text("links.revoked");
    };
    return renderLink(link.url, label, button("links.revoke", label, () => confirmAction("revokeLink", label, revoke), "danger"));
  }));
}

/**
 * @param {Room} room
 * @param {string} title
 */
export async function showLinks(room, title) {
  const path = roomPath(room) + "/links";
  byId("share-life").hidden = true; // drops a late response with a recording's link
  const [{ waits }] = await Promise.all([loadAccess(room), loadLinks(room)]);
  byId("share-life").hidden = true; // the user may have shared a recording meanwhile
  byId("links-hint").textContent = text(addressHints[waits]);
  Object.assign(byId("more-links"), { hidden: false, open: false });
  byId("new-link").onsubmit = handle(async () => {
    await request("POST", path, { days: Number(field("days").value) });
    await loadLinks(room);
    byId("links-result").textContent = text("links.created");
  });
  openDialog("links", text("links.title", { title }));
}

/** @param {Recording} recording */
export async function shareRecording({ id, title }) {
  const path = `recordings/${id}/links`, link = await request("POST", path);
  const revoke = async () => {
    report("links.revoked", await request("DELETE", path));
    dialog("links").close();
  };
  byId("links-hint").textContent = text("recordings.shareHint");
  byId("more-links").hidden = byId("address").hidden = true;
  const show = (/** @type {Link} */ issued) =>
    byId("link-list").replaceChildren(renderLink(issued.url, describeLink(issued), button("links.revokeAll", title, revoke, "danger")));
  show(link);
  const lifetime = field("share-days");
  lifetime.value = "";
  lifetime.onchange = handle(async () => {
    byId("link-list").replaceChildren(); // the previous link has another lifetime
    let days, issued;
    do { // handle ignores a change during the request
      days = lifetime.value;
      issued = await request("POST", `${path}?days=${days}`);
    } while (days !== lifetime.value);
    if (lifetime.dataset.recording !== id || byId("share-life").hidden) return; // the dialog has another subject by now
    show(issued);
    byId("links-result").textContent = text("links.created");
  });
  lifetime.dataset.recording = id;
  byId("share-life").hidden = false;
  openDialog("links", text("recordings.share", { title }));
}
