// The banner with the server's latest notice, and the links to the recordings that the user has started in this tab.

import { byId, create } from "./elements.js";
import { formatTime, text } from "./texts.js";

const STORAGE = "dragoman-recordings";
const MAX_LINKS = 5;

/** @type {Map<string, {href: string, at: number}>} by the recording's path */
let links = new Map();

export function wireNotices() {
  byId("dismiss-notice").onclick = () => {
    showNotice("");
    byId("room-name").focus();
  };
  try {
    links = new Map(JSON.parse(sessionStorage.getItem(STORAGE) ?? "[]"));
  } catch { /* the browser may block storage */ }
  drawLinks();
}

/** @param {string} message empty hides the banner */
export function showNotice(message) {
  const href = /https?:\S+\/recordings\/[0-9a-f-]{36}\/#key=[\w-]+$/.exec(message)?.[0];
  byId("notice").hidden = !message;
  byId("notice-text").textContent = message;
  if (!href?.startsWith(location.origin + "/")) return;
  const path = new URL(href).pathname, link = { href, at: links.get(path)?.at ?? Date.now() };
  links = new Map([...links.set(path, link)].slice(-MAX_LINKS));
  try {
    sessionStorage.setItem(STORAGE, JSON.stringify([...links]));
  } catch { /* as above */ }
  byId("notice-text").replaceChildren(message.slice(0, -href.length), createLink(link));
  drawLinks();
}

/** @param {{href: string, at: number}} link */
const createLink = ({ href, at }) => create("a", { href, target: "_blank", rel: "noopener" }, text("recording.link", { time: formatTime(new Date(at)) }));

function drawLinks() {
  for (const list of document.querySelectorAll(".recordings")) list.replaceChildren(...[...links.values()].map(createLink));
}
