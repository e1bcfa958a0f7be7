// The links to the recordings that the user has started in this tab.

import { create } from "./elements.js";
import { formatTime, text } from "./texts.js";

const STORAGE = "dragoman-recordings";
const MAX_LINKS = 5;

/** @typedef {{href: string, at: number, room?: string, result?: "saved" | "incomplete" | "lost"}} Link */

/** @type {Map<string, Link>} by the recording's path */
let links = new Map();

export function loadLinks() {
  try {
    links = new Map(JSON.parse(sessionStorage.getItem(STORAGE) ?? "[]"));
  } catch { /* the browser may block storage */ }
  updateLinks();
  checkLinks();
}

/**
 * Stores a link, and returns its element.
 * @param {string} href
 * @param {string} [room]
 */
export function addLink(href, room) {
  const path = new URL(href).pathname, link = { href, room, at: links.get(path)?.at ?? Date.now() };
  links = new Map([...links.set(path, link)].slice(-MAX_LINKS));
  updateLinks();
  return drawLink(link);
}

/**
 * Requests the results from the player, and reports whether one is pending. The notice of a failure does not name its
 * recording, and does not reach a user who has left.
 */
export async function checkLinks() {
  const pending = await Promise.all([...links.values()].filter((link) => link.result !== "saved").map((link) => checkLink(link).catch(() => true)));
  return pending.includes(true);
}

/** @param {Link} link */
async function checkLink(link) {
  const [page, key] = link.href.split("#key=");
  const response = await fetch(page + "recording.json", { headers: { Authorization: "Bearer " + key } });
  if (!response.ok) return response.status >= 500;
  const { state, file, retrying } = await response.json(), failed = state === "failed" || state === "aborted", before = link.result;
  if (failed) link.result = file || retrying ? "incomplete" : "lost";
  else link.result = file ? "saved" : undefined;
  if (link.result !== before) updateLinks();
  return !link.result;
}

/** @param {Link} link */
function drawLink({ href, at, result }) {
  const time = formatTime(new Date(at));
  if (result === "lost") return create("span", {}, text("recording.lost", { time }));
  return create("a", { href, target: "_blank", rel: "noopener" }, text(result === "incomplete" ? "recording.linkIncomplete" : "recording.link", { time }));
}

function updateLinks() {
  try {
    sessionStorage.setItem(STORAGE, JSON.stringify([...links]));
  } catch { /* the browser may block storage */ }
  const playable = [...links.values()].filter((link) => link.result !== "lost");
  for (const list of document.querySelectorAll(".recordings")) list.replaceChildren(...playable.map(drawLink));
}

/**
 * Returns an element for each recording of a room, including those that were not saved.
 * @param {string} room
 */
export function drawLinks(room) {
  const all = [...links.values()].filter((link) => link.room === room), times = all.map((link) => formatTime(new Date(link.at)));
  // A false start would seem to contradict the next recording of the same minute.
  return all.filter((link, i) => link.result !== "lost" || times[i] !== times[i + 1]).map(drawLink);
}
