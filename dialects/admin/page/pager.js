// Divides a long list into pages.

import { el } from "./common.js";
import { button } from "./table.js";
import { update } from "./update.js";

/**
 * Returns a test for texts that together contain all words of a search.
 * @param {string} search
 */
export function matcher(search) {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  return (/** @type {() => (string | undefined)[]} */ getTexts) => {
    const text = words.length ? getTexts().join("\n").toLowerCase() : "";
    return words.every((word) => text.includes(word));
  };
}

export class Pager {
  page = 0;

  /**
   * @param {string} id of the element for the buttons
   * @param {number} size of a page
   * @param {() => void} draw
   */
  constructor(id, size, draw) {
    this.id = id;
    this.size = size;
    this.draw = draw;
  }

  /**
   * Draws the buttons, and returns the current page. The row with the focus stays even if it has moved to another page.
   * @template {{id: string}} T
   * @param {T[]} items
   */
  select(items) {
    const last = Math.max(0, Math.ceil(items.length / this.size) - 1);
    this.page = Math.min(this.page, last);
    const start = this.page * this.size, page = items.slice(start, start + this.size);
    const range = `${start + 1}–${start + page.length} of ${items.length}`;
    update(this.id, ...last ? [this.buildButton("Previous", this.page - 1, last), el("span", {}, range), this.buildButton("Next", this.page + 1, last)] : []);
    const key = document.activeElement?.closest("tr")?.dataset.key;
    const focused = key && !page.some((item) => item.id === key) && items.find((item) => item.id === key);
    return focused ? [...page, focused] : page;
  }

  /**
   * @param {string} text
   * @param {number} page
   * @param {number} last
   */
  buildButton(text, page, last) {
    const exists = page >= 0 && page <= last;
    const control = button(text, () => {
      if (!exists) return;
      this.page = page;
      document.getElementById(this.id)?.previousElementSibling?.scrollIntoView({ block: "start" });
      this.draw();
    });
    control.setAttribute("aria-disabled", String(!exists));
    return control;
  }
}
