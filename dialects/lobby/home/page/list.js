// A paged list that follows the server's data.

import { request } from "./api.js";
import { text } from "./texts.js";
import { byId, create, findHeading, handle } from "./ui.js";

/** @template T */
export class List {
  #pages = 1;
  #version = 0;
  /** @type {Map<string, HTMLElement>} by the item's JSON */
  #rows = new Map();
  #more = create("li", {}, create("button", { type: "button", onclick: handle(() => this.load(this.#pages + 1)) }, text("more")));

  /**
   * @param {string} id of the list element
   * @param {() => string} path ends where another query parameter can follow
   * @param {(item: T) => HTMLElement} render
   * @param {(a: T, b: T) => number} [compare]
   */
  constructor(id, path, render, compare = () => 0) {
    this.element = byId(id);
    this.path = path;
    this.render = render;
    this.compare = compare;
  }

  /** Empties the list, and discards the responses that are under way. */
  clear() {
    this.#version++;
    this.#pages = 1;
    this.#show([], false);
    delete this.element.dataset.loaded;
  }

  async load(pages = this.#pages) {
    const version = ++this.#version;
    /** @type {T[]} */
    const items = [];
    let after = "";
    this.#pages = pages;
    do {
      const page = await request("GET", this.path() + new URLSearchParams({ after }));
      items.push(...page.items ?? []);
      after = page.next;
    } while (after && --pages > 0);
    if (version === this.#version) this.#show(items.sort(this.compare), !!after);
  }

  /**
   * Leaves unchanged rows in place, and returns the focus to the same button of a changed one.
   * @param {T[]} items
   * @param {boolean} hasMore
   */
  #show(items, hasMore) {
    const list = this.element, focused = document.activeElement;
    this.#rows = new Map(items.map((item) => {
      const key = JSON.stringify(item);
      return [key, this.#rows.get(key) ?? this.render(item)];
    }));
    /** @type {Element[]} */
    const rows = [...this.#rows.values(), ...hasMore ? [this.#more] : []];
    for (const row of [...list.children]) if (!rows.includes(row)) row.remove();
    rows.forEach((row, i) => { if (list.children[i] !== row) list.insertBefore(row, list.children[i] ?? null); });
    list.dataset.loaded = "true";
    if (!focused || focused.isConnected) return;
    const controls = [...list.querySelectorAll("a"), ...list.querySelectorAll("button")];
    (controls.find((e) => e.ariaLabel === focused.ariaLabel) ?? findHeading()).focus({ preventScroll: true });
  }
}
