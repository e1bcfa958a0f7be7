// Downloads of recordings, and the dialog for their links.

import { act, onPress, onSubmit } from "./actions.js";
import { el } from "./common.js";

const part = (/** @type {string} */ name) => /** @type {HTMLInputElement} */ (document.getElementById("share-" + name));
const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("share-dialog"));
let path = ""; // of the displayed recording's links, in the API

/**
 * Lets the browser stream a file of a recording to the disk.
 * @param {string} id
 * @param {string} name
 */
export async function downloadFile(id, name) {
  const file = `recorder/${id}/files/${encodeURIComponent(name)}/download`;
  if (await act(`Start the download of ${name}`, "POST", file, {})) el("a", { href: "api/v1/" + file, download: name }).click();
}

/**
 * @param {string} state
 * @param {string} [url]
 */
function showResult(state, url) {
  part("state").textContent = state;
  part("link").replaceChildren(url ? el("a", { href: url, target: "_blank" }, url) : "");
}

/**
 * Opens the dialog.
 * @param {string} id of the recording
 * @param {string} title of its room
 */
export function showSharing(id, title) {
  path = `recorder/${id}/links`;
  part("title").textContent = `Share the recording of ${title}`;
  showResult("");
  dialog.showModal();
}

onSubmit("share-create", async () => {
  const requested = path, days = Number(part("days").value);
  const link = await act("Create a link", "POST", requested, days ? { valid_for: `${24 * days}h` } : {});
  if (link && requested === path) showResult(`valid until ${new Date(link.expires).toLocaleString()}`, link.url);
});
onPress("share-revoke", async () => {
  if (confirm("Revoke all links to this recording?") && await act("Revoke all links", "DELETE", path)) showResult("all links are revoked");
});
part("done").onclick = () => dialog.close();
