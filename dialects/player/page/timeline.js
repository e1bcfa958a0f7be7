// The lanes below the video, and the list beside it.

import { byID, createElement } from "./dom.js";
import { formatLength, formatPosition, text } from "./texts.js";

/**
 * @typedef {object} Item
 * @property {"speaker" | "chat" | "caption" | "gap"} kind
 * @property {number} at in milliseconds
 * @property {number} end in milliseconds
 * @property {string} name
 * @property {string} [text]
 * @property {number} [length] of a gap, in milliseconds
 */

/** The number of lanes for speakers. Those who speak least share the last one. */
const speakerLanes = 6;

/** @param {Item} item */
const nameOf = (item) => item.name || text("unnamed");

/**
 * Returns the label and the items of each lane.
 * @param {Item[]} items
 * @param {number} length in milliseconds
 */
function groupLanes(items, length) {
  /** @type {Map<string, Item[]>} */
  const speakers = new Map();
  items.filter((item) => item.kind === "speaker").forEach((turn, i, turns) => {
    const own = speakers.get(nameOf(turn)) ?? [];
    own.push({ ...turn, end: turns[i + 1]?.at ?? length });
    speakers.set(nameOf(turn), own);
  });
  const total = (/** @type {Item[]} */ turns) => turns.reduce((sum, turn) => sum + turn.end - turn.at, 0);
  const lanes = [...speakers].sort((a, b) => total(b[1]) - total(a[1]));
  if (lanes.length > speakerLanes) lanes.push([text("others"), lanes.splice(speakerLanes - 1).flatMap(([, turns]) => turns)]);
  lanes.push([text("chat"), items.filter((item) => item.kind === "chat")]);
  lanes.push([text("gap"), items.filter((item) => item.kind === "gap")]);
  return lanes.filter(([, marks]) => marks.length);
}

/**
 * @param {HTMLMediaElement} media
 * @param {Item[]} items
 * @param {number} length in milliseconds
 */
function showLanes(media, items, length) {
  const percent = (/** @type {number} */ ms) => `${100 * ms / length}%`;
  for (const [label, marks] of groupLanes(items, length)) {
    const lane = createElement("div", { className: "lane" });
    lane.onclick = (e) => { media.currentTime = (e.clientX - lane.getBoundingClientRect().left) / lane.clientWidth * length / 1000; };
    for (const item of marks) {
      const mark = lane.appendChild(createElement("span", { className: item.kind, title: nameOf(item) + (item.text ? `: ${item.text}` : "") }));
      Object.assign(mark.style, { left: percent(item.at), width: percent(item.end - item.at) });
    }
    byID("lanes").append(createElement("bdi", {}, label), lane);
  }
  media.addEventListener("timeupdate", () => byID("lanes").style.setProperty("--position", percent(media.currentTime * 1000)));
}

/**
 * @param {HTMLMediaElement} media
 * @param {Item} item
 */
function createRow(media, item) {
  const position = formatPosition(item.at / 1000);
  const seek = createElement("button", { ariaLabel: text("seek", { position }), onclick: () => { media.currentTime = item.at / 1000; } }, position);
  const content = createElement("div", {}, createElement("bdi", {}, nameOf(item)), " ", createElement("small", {}, text(`${item.kind}Verb`, { length: formatLength(item.length ?? 0) })));
  if (item.text) content.append(createElement("p", { dir: "auto" }, item.text));
  return createElement("li", { className: item.kind }, seek, content);
}

/**
 * @param {HTMLMediaElement} media
 * @param {Item[]} items
 */
function showList(media, items) {
  const list = byID("items");
  const rows = items.map((item) => list.appendChild(createRow(media, item)));
  /** @type {HTMLElement | undefined} */
  let current;
  const markCurrent = () => {
    const now = media.currentTime * 1000 + 1; // a seek may round down
    const row = rows.findLast((r, i) => items[i].at <= now && !r.hidden);
    if (row === current) return;
    current?.removeAttribute("aria-current");
    row?.setAttribute("aria-current", "true");
    current = row;
    if (row && !list.matches(":hover") && !list.querySelector(":focus-visible")) list.scrollTop = row.offsetTop - list.clientHeight / 3;
  };
  media.addEventListener("timeupdate", markCurrent);
  for (const kind of /** @type {const} */ (["speaker", "chat", "caption", "gap"])) {
    const own = rows.filter((_, i) => items[i].kind === kind);
    const box = createElement("input", { type: "checkbox", checked: true });
    box.onchange = () => {
      for (const row of own) row.hidden = !box.checked;
      markCurrent();
    };
    if (own.length) byID("filters").append(createElement("label", {}, box, text(kind)));
  }
}

/**
 * Names a gap by what is missing.
 * @param {Item} item
 */
function describeGap(item) {
  if (item.kind !== "gap") return item;
  const track = item.text === "audio" || item.text === "video" ? item.text : "all";
  return { ...item, name: text(`${track}Gap`), text: "" };
}

/**
 * Fills the lanes and the list, which then follow the playback.
 * @param {HTMLMediaElement} media
 * @param {Item[]} items sorted by position
 * @param {number} seconds the recording's length
 */
export function showTimeline(media, items, seconds) {
  byID("timeline").hidden = !items.length;
  const described = items.map(describeGap);
  showLanes(media, described, seconds * 1000);
  showList(media, described);
}
