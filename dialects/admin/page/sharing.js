// Downloads of recordings, and the dialog for their links.

import { act, call, el } from "./common.js";

const part = (/** @type {string} */ name) => /** @type {HTMLInputElement} */ (document.getElementById("share-" + name));
const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("share-dialog"));
let path = ""; // of the displayed recording's links, in the API

/**
 * Lets the browser stream a file of a recording to the disk.
 * @param {string} id
 * @param {string} name
 * @param {string} problem the ID of the element that shows an error
 */
export async function downloadFile(id, name, problem) {
  const file = `recorder/${id}/files/${encodeURIComponent(name)}/download`;
  await act("POST", file, {}, problem);
  if (!document.getElementById(problem)?.textContent) el("a", { href: "api/v1/" + file, download: name }).click();
}

/**
 * @param {string} state
 * @param {string} [url]
 */
function showResult(state, url) {
  part("state").textContent = state;
  part("problem").textContent = "";
  part("link").replaceChildren(url ? el("a", { href: url, target: "_blank" }, url) : "");
}

/**
 * Opens the dialog.
 * @param {{id: string, room: string, title?: string}} recording
 */
export function showSharing({ id, room, title }) {
  path = `recorder/${id}/links`;
  part("title").textContent = `Share the recording of ${title || room}`;
  showResult("");
  dialog.showModal();
}

part("create").onsubmit = async (e) => {
  e.preventDefault();
  const requested = path, days = Number(part("days").value);
  try {
    const link = await (await call("POST", requested, days ? { valid_for: `${24 * days}h` } : {})).json();
    if (requested === path) showResult(`valid until ${new Date(link.expires).toLocaleString()}`, link.url);
  } catch (error) {
    part("problem").textContent = /** @type {Error} */ (error).message;
  }
};
part("revoke").onclick = async () => {
  if (!confirm("Revoke all links to this recording?")) return;
  await act("DELETE", path, undefined, "share-problem");
  if (!part("problem").textContent) showResult("all links are revoked");
};
part("done").onclick = () => dialog.close();
