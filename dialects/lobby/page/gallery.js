// Decides which tiles are visible and how large, and requests only that video.

import { byId, coalesce, keepFocus, setPressed } from "./elements.js";
import { gridCapacity, placeAroundMain, placeGrid, placePair, promoteToFirstPage, stripOf, substreamFor } from "./layout.js";
import { findPerson, isSamePerson, referTo } from "./people.js";
import { text } from "./texts.js";

/** @typedef {import("./types.js").Person} Person */
/** @typedef {import("./types.js").Wish} Wish */

const RECENT = 30000; // ms for which a participant who has spoken keeps a place on the first page

/** The video that a client receives without a request. */
const EVERYTHING = { video: true, substream: 2 };

/** @param {Person} p */
function rankOf(p) {
  if (p.self || p.screen) return 16;
  return (p.talking ? 8 : 0) + (p.hand ? 4 : 0) + (Date.now() - p.spoke < RECENT ? 2 : 0) + (p.dark ? 0 : 1) + (p.moderator ? 0.5 : 0);
}

/**
 * Marks the tiles that a notice should not cover.
 * @param {Person[]} shown
 * @param {Person} [main]
 */
function markSpeaker(shown, main) {
  const [latest] = shown.filter((p) => !p.self).sort((a, b) => Number(b.talking) - Number(a.talking) || b.spoke - a.spoke || rankOf(b) - rankOf(a));
  for (const p of shown) p.tile.classList.toggle("speaker", p === (main ?? latest));
}

/**
 * Returns the screen to show large: the latest running one of a moderator, or else the latest one.
 * @param {Person[]} screens
 */
export const chooseScreen = (screens) => screens.findLast((p) => p.moderator && !p.dark && !p.away) ?? screens.at(-1);

export class Gallery {
  /** Whether layers follow the size of the tiles, and video pauses in a background tab. */
  adaptive = true;
  /** Arranges the tiles soon. */
  update = coalesce(() => this.#arrange(), 30);

  #session;
  /** @type {import("./people.js").PersonRef | null} */
  #pinned = null;
  /** @type {string | undefined} the ID of the pinned person's tile */
  #pinnedTile;
  #page = 0;
  #speakerView = false;
  #audioOnly = false;
  /** @type {Person[]} */
  #order = [];
  /** @type {Person | undefined} the tile that is shown large */
  #main;
  /** @type {WeakSet<Person>} screens that the user has sent back to the grid */
  #dismissed = new WeakSet();
  /** @type {WeakMap<Person, Wish>} */
  #requested = new WeakMap();

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    new ResizeObserver(() => this.#resize()).observe(byId("tiles"));
    for (const event of ["visibilitychange", "fullscreenchange"]) document.addEventListener(event, () => this.#arrange());
    byId("previous-page").onclick = () => this.#turnPage(-1);
    byId("next-page").onclick = () => this.#turnPage(1);
    byId("speaker-view").onclick = () => this.#toggleView();
  }

  /** @param {boolean} on pauses all video that the user receives */
  setAudioOnly(on) {
    this.#audioOnly = on;
    setPressed("audio-only", on);
    keepFocus(() => { byId("audio-only-badge").hidden = !on; });
    byId("tiles").classList.toggle("audio-only", on);
    this.update();
  }

  /** @param {{id: string}} tile */
  isPinned({ id }) { return id === this.#pinnedTile; }

  /** @param {{id: string, person?: string}} target a tile or a PersonRef */
  togglePin(target) {
    const ref = referTo(this.#session, target), tile = findPerson(this.#session, ref);
    const wasPinned = this.#pinned && (tile ? this.isPinned(tile) : isSamePerson(this.#pinned, ref));
    this.#pinned = wasPinned ? null : ref;
    this.#page = 0;
    this.#arrange();
  }

  /**
   * Repeats the request for a tile, because a new subscription starts with the server's default.
   * @param {string} id
   */
  repeatRequest(id) {
    const p = this.#session.people.get(id);
    if (p) this.#requested.delete(p);
    this.update();
  }

  /** @param {number} step */
  #turnPage(step) {
    this.#page += step;
    this.#arrange();
  }

  #toggleView() {
    this.#speakerView = !this.#main;
    this.#pinned = null;
    this.#page = 0;
    this.#dismissed = new WeakSet(this.#speakerView ? [] : this.#order.filter((p) => p.screen));
    this.#arrange();
  }

  #chooseMain() {
    const others = this.#order.filter((p) => !p.self);
    const chosen = this.#order.find((p) => this.isPinned(p)) ?? chooseScreen(others.filter((p) => p.screen && !this.#dismissed.has(p)));
    if (chosen || !this.#speakerView) return chosen;
    if (this.#main?.talking && others.includes(this.#main)) return this.#main;
    return others.find((p) => p.talking) ?? others.toSorted((a, b) => b.spoke - a.spoke)[0] ?? this.#order[0];
  }

  #arrange() {
    const { people } = this.#session, known = new Set(this.#order);
    this.#order = [...this.#order.filter((p) => people.get(p.id) === p), ...[...people.values()].filter((p) => !known.has(p))];
    this.#pinnedTile = this.#pinned ? findPerson(this.#session, this.#pinned)?.id : undefined;
    const box = { width: byId("tiles").clientWidth, height: byId("tiles").clientHeight };
    if (box.width === 0) return; // the meeting is not displayed
    const main = this.#main = this.#chooseMain();
    const rest = this.#order.filter((p) => p !== main), pageSize = main ? stripOf(box).capacity : gridCapacity(box);
    const pages = Math.max(1, Math.ceil(rest.length / pageSize));
    this.#page = (this.#page + pages) % pages;
    if (this.#page === 0) {
      promoteToFirstPage(rest, pageSize, (p) => (p.self && pageSize === 1 ? -1 : rankOf(p)));
      let next = 0;
      this.#order = this.#order.map((p) => (p === main ? p : rest[next++]));
    }
    const onPage = rest.slice(this.#page * pageSize, (this.#page + 1) * pageSize);
    const own = onPage.find((p) => p.self), other = onPage.find((p) => !p.self);
    const pair = this.adaptive && people.size === 2 && own && other && [other, own];
    const shown = pair || (main ? [main, ...onPage] : onPage);
    const aspects = shown.map((p) => (pages > 1 && p !== main ? undefined : p.aspect)); // a crowd's tiles stay in place
    const rects = pair ? placePair(box, aspects) : (main ? placeAroundMain : placeGrid)(onPage.length, box, aspects);
    const places = new Map(shown.map((p, i) => [p, rects[i]]));
    byId("tiles").classList.toggle("two", !!pair);
    markSpeaker(shown, main);
    keepFocus(() => {
      for (const p of this.#order) this.#place(p, places.get(p));
      byId("pager").hidden = pages === 1;
    });
    setPressed("speaker-view", !!main);
    const number = text("page.number", { page: this.#page + 1, pages });
    if (byId("page-number").textContent !== number) byId("page-number").textContent = number; // a live region
  }

  /** The pager takes space from the tiles, which must be in their final places before a notice chooses its own. */
  #resize() {
    const { hidden } = byId("pager");
    this.#arrange();
    if (byId("pager").hidden !== hidden) this.#arrange();
  }

  /**
   * @param {Person} p
   * @param {import("./layout.js").Rect | undefined} rect undefined if the tile is on another page
   */
  #place(p, rect) {
    const full = "fullscreenElement" in document && document.fullscreenElement;
    if (rect && !p.tile.isConnected) byId("tiles").append(p.tile); // see EAGER_TILES in stage.js
    p.tile.hidden = !rect && full !== p.tile;
    p.tile.classList.toggle("main", p === this.#main);
    p.pin.setAttribute("aria-pressed", String(this.isPinned(p)));
    for (const [name, value] of Object.entries(rect ?? {})) p.tile.style.setProperty(name, value + "px");
    if (p.self) return;
    const visible = !this.#audioOnly && (full ? full === p.tile : !!rect);
    if (!visible || this.adaptive && document.hidden && !document.pictureInPictureElement) this.#request(p, { video: false, substream: 0 });
    else if (!rect || full || p.screen || !this.adaptive) this.#request(p, EVERYTHING);
    else this.#request(p, { video: true, substream: substreamFor(rect, devicePixelRatio) });
  }

  /**
   * @param {Person} p
   * @param {Wish} wish
   */
  #request(p, wish) {
    const last = this.#requested.get(p);
    if (last?.video === wish.video && last.substream === wish.substream) return;
    this.#requested.set(p, wish);
    // This can fail only while the subscription ends or the client reconnects, after which it is repeated.
    Promise.resolve(this.#session.client()?.configure?.(p.id, wish)).catch(() => {});
  }
}
