// The banner with the server's latest notice, and the links to the recordings that the user has started in this tab.

import { byId, create } from "./elements.js";
import { dismissLater } from "./notices.js";
import { formatTime, text } from "./texts.js";

const STORAGE = "dragoman-recordings";
const MAX_LINKS = 5;
const NOT_SAVED = "The recording was not saved"; // see failureNotice in media/recorder

/** @type {Map<string, {href: string, at: number, room?: string}>} by the recording's path */
let links = new Map();
let timer = 0;
let latest = ""; // the path of the room's latest recording, if the user has started it

export function wireNotices() {
  byId("dismiss-notice").onclick = () => {
    showNotice("");
    byId("room-name").focus();
  };
  try {
    links = new Map(JSON.parse(sessionStorage.getItem(STORAGE) ?? "[]"));
  } catch { /* the browser may block storage */ }
  updateLinks();
}

/**
 * @param {string} message empty hides the banner
 * @param {{room?: string, brief?: boolean}} [options]
 */
export function showNotice(message, { room, brief } = {}) {
  const href = /https?:\S+\/recordings\/[0-9a-f-]{36}\/#key=[\w-]+$/.exec(message)?.[0];
  byId("notice").hidden = !message;
  byId("notice-text").textContent = message;
  clearInterval(timer);
  if (brief) timer = dismissLater(byId("notice"), () => showNotice(""));
  if (message.startsWith(NOT_SAVED)) links.delete(latest);
  if (href?.startsWith(location.origin + "/")) {
    latest = new URL(href).pathname;
    const link = { href, room, at: links.get(latest)?.at ?? Date.now() };
    links = new Map([...links.set(latest, link)].slice(-MAX_LINKS));
    byId("notice-text").replaceChildren(message.slice(0, -href.length), createLink(link));
  }
  updateLinks();
}

/** Protects the links from the failure of a recording that another participant has started. */
export function noteOtherRecording() { latest = ""; }

/** @param {{href: string, at: number}} link */
const createLink = ({ href, at }) => create("a", { href, target: "_blank", rel: "noopener" }, text("recording.link", { time: formatTime(new Date(at)) }));

function updateLinks() {
  try {
    sessionStorage.setItem(STORAGE, JSON.stringify([...links]));
  } catch { /* the browser may block storage */ }
  for (const list of document.querySelectorAll(".recordings")) drawLinks(list);
}

/**
 * @param {Element} list
 * @param {string} [room] selects the recordings of one room
 */
export function drawLinks(list, room) {
  list.replaceChildren(...[...links.values()].filter((link) => room === undefined || link.room === room).map(createLink));
}
