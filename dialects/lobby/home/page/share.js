// The dialog with the links to a recording.

import { request } from "./api.js";
import { describeLink, renderLink } from "./links.js";
import { formatMoment, text } from "./texts.js";
import { button, byId, confirmAction, dialog, field, handle, openDialog } from "./ui.js";

/** @import {Link, Recording} from "./api.js" */

let shownPath = ""; // of the links in the dialog

/**
 * Sends a change, and shows the resulting links unless the dialog has another recording by then.
 * @param {string} path of a recording's links
 * @param {"POST" | "DELETE"} method
 * @param {string} [suffix] of the path
 */
async function changeShares(path, method, suffix = "") {
  await request(method, path + suffix);
  const { items } = await request("GET", path);
  if (path !== shownPath) return;
  showShares(path, items);
  byId("share-result").textContent = text(method === "POST" ? "links.created" : "links.revoked");
}

/**
 * @param {string} path
 * @param {Link[]} [links]
 */
function showShares(path, links = []) {
  shownPath = path;
  byId("share-list").replaceChildren(...links.map((link) => {
    const label = link.url ? describeLink(link) : text("recordings.otherLink", { time: formatMoment(link.expires ?? "") });
    const revoke = () => confirmAction("revokeShare", label, () => changeShares(path, "DELETE", "/" + link.id));
    return renderLink(byId("share-result"), link.url, label, button("links.revoke", label, revoke, "danger"));
  }));
}

/** @param {Recording} recording */
export async function shareRecording({ id, title }) {
  const path = `recordings/${id}/links`, { items } = await request("GET", path);
  if (dialog("share").open) return; // another recording's response was faster
  showShares(path, items);
  field("share-days").value = "";
  byId("new-share").onsubmit = handle(() => changeShares(path, "POST", "?days=" + field("share-days").value));
  byId("revoke-shares").onclick = () => confirmAction("revokeShares", title, () => changeShares(path, "DELETE"));
  openDialog("share", text("recordings.share", { title }));
}
