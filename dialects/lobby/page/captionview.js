// The caption area. It follows new text at a reader's pace, unless the user has scrolled back.

import { CAPTION_TIME, CaptionLines, MAX_CAPTIONS, readLines } from "./captionlines.js";
import { byId, create, isPressed, keepFocus, setPressed } from "./elements.js";
import { text } from "./texts.js";

const TICK = 250; // ms
const FULL_WIDTH = 17; // in line heights, about 40 letters; a shorter line is read sooner

/** @param {import("./captionlines.js").Caption} caption */
const renderCaption = (caption) => create("p", { dir: "auto" }, create("bdi", {}, caption.name || text("people.noName")), " ", caption.text);

export class CaptionView {
  #lines = new CaptionLines();
  #box = byId("caption-text");
  #list = byId("caption-list");
  #unread = 0; // lines at the end
  #top = 0; // the scroll position that the view has set
  #follows = true;
  #changed = 0; // in ms since the epoch
  #size = ""; // of the box at the last scroll event or resize

  constructor() {
    byId("expand-captions").onclick = () => {
      setPressed("expand-captions", !isPressed("expand-captions"));
      this.#setFollowing(true);
    };
    byId("latest-caption").onclick = () => this.#setFollowing(true);
    this.#box.onscroll = () => this.#detectScrolling();
    new ResizeObserver(() => this.#scroll()).observe(this.#box);
    setInterval(() => byId("captions").hidden || this.#advance(), TICK);
  }

  get isEmpty() { return !this.#list.firstChild; }

  /** @param {import("./captionlines.js").Caption} caption */
  add(caption) {
    const row = renderCaption(caption);
    this.#detectScrolling();
    this.#changed = Date.now();
    const before = this.#list.offsetHeight, replaced = this.#list.children[this.#lines.add(caption, this.#changed)];
    if (replaced) replaced.replaceWith(row);
    else this.#list.append(row);
    if (!document.hidden) this.#unread = Math.max(0, this.#unread + (this.#list.offsetHeight - before) / this.#lineHeight());
    if (this.#list.childElementCount > MAX_CAPTIONS) this.#list.firstChild?.remove();
    this.#scroll();
  }

  /**
   * @param {boolean} on
   * @param {string} state follows the captions; may be empty
   */
  show(on, state) {
    if (byId("captions").hidden !== on && byId("caption-state").textContent === state) return;
    keepFocus(() => { byId("captions").hidden = !on; });
    byId("caption-state").textContent = state;
    if (on) this.#scroll();
    else this.#setFollowing(true);
  }

  save() { return this.#lines.list(); }

  /** @param {import("./captionlines.js").Caption[]} captions */
  restore(captions) {
    this.#lines.restore(captions);
    this.#list.replaceChildren(...captions.map(renderCaption));
    this.#setFollowing(true);
  }

  clear() {
    this.#lines.clear();
    this.#list.replaceChildren();
    this.#setFollowing(true);
  }

  #lineHeight() { return parseFloat(getComputedStyle(this.#box).lineHeight); }

  #measure() { return `${this.#box.clientWidth} ${this.#box.clientHeight}`; }

  /** A resize also changes the scroll position. */
  #detectScrolling() {
    const { scrollTop, scrollHeight, clientHeight } = this.#box;
    if (Math.abs(scrollTop - this.#top) < 2 || this.#size !== this.#measure()) return;
    this.#top = scrollTop;
    this.#setFollowing(scrollHeight - clientHeight - scrollTop < 2);
  }

  /** @param {boolean} on */
  #setFollowing(on) {
    this.#follows = on;
    this.#unread = 0;
    keepFocus(() => { byId("latest-caption").hidden = on; }, () => this.#box);
    this.#scroll();
  }

  #advance() {
    this.#detectScrolling();
    const line = this.#lineHeight(), pace = Math.max(1, FULL_WIDTH * line / Math.max(line, this.#box.clientWidth));
    this.#unread = readLines(this.#unread, this.#box.clientHeight / line, TICK * pace);
    this.#scroll();
  }

  #scroll() {
    const line = this.#lineHeight(), box = this.#box;
    this.#size = this.#measure();
    box.classList.toggle("stale", this.#follows && this.#unread === 0 && Date.now() - this.#changed > CAPTION_TIME);
    if (!this.#follows) return;
    const top = Math.max(0, Math.min(box.scrollHeight - box.clientHeight, this.#list.offsetHeight - Math.ceil(this.#unread) * line));
    if (Math.abs(box.scrollTop - top) >= 2) box.scrollTop = top; // an assignment would cancel the user's smooth scrolling
    this.#top = top;
  }
}
