// The sequence diagram. Only the visible rows are in the document, so its size does not depend on the transcript's.

import { badge, byId, element } from "./dom.js";

/** @import { Lane, Row } from "./main.js" */

// In pixels; the first two as in style.css.
const rowHeight = 36;
const headHeight = 44;
const minLane = 76;
const maxLane = 220;

export class Diagram {
  #view = byId("diagram");
  /** @type {Row[]} */
  #rows = [];
  /** @type {number[]} The indexes of the rows that the filters select. */
  #shown = [];
  /** @type {Map<number, number>} The position of each shown lane. */
  #columns = new Map();
  #selected = -1;

  /** @param {(row: number) => void} onSelect Called when the user selects a row. */
  constructor(onSelect) {
    this.#view.addEventListener("scroll", () => this.#draw());
    new ResizeObserver(() => this.#layOut()).observe(this.#view);
    byId("rows").addEventListener("click", (e) => {
      onSelect(this.#shown[Math.floor((e.clientY - byId("rows").getBoundingClientRect().top) / rowHeight)] ?? this.#selected);
    });
    this.#view.addEventListener("keydown", (e) => {
      const page = Math.max(1, Math.floor((this.#view.clientHeight - headHeight) / rowHeight));
      /** @type {Record<string, number | undefined>} */
      const moves = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, End: Infinity, Home: -Infinity };
      const move = moves[e.key];
      if (move === undefined || this.#shown.length === 0) return;
      e.preventDefault();
      onSelect(this.#shown[Math.max(0, Math.min(this.#shown.length - 1, this.#shown.indexOf(this.#selected) + move))]);
    });
  }

  /**
   * @param {Row[]} rows
   * @param {number[]} shown
   * @param {[number, Lane][]} lanes The shown lanes with their numbers; the server's is the first.
   */
  show(rows, shown, lanes) {
    this.#rows = rows;
    this.#shown = shown;
    this.#columns = new Map(lanes.map(([number], column) => [number, column]));
    byId("lanes").replaceChildren(...lanes.map(([number, lane]) => {
      const head = element("div", "", element("b", "", lane.name), element("span", "", lane.detail));
      head.title = lane.name;
      return this.#placeAt(head, number);
    }));
    byId("rows").style.height = `${shown.length * rowHeight}px`;
    this.#view.scrollTop = 0;
    this.#layOut();
  }

  /** @param {number} row */
  has(row) {
    return this.#shown.includes(row);
  }

  /**
   * Selects a row and scrolls to it.
   * @param {number} row -1 for none.
   * @param {boolean} centre
   */
  select(row, centre) {
    this.#selected = row;
    const view = this.#view, top = this.#shown.indexOf(row) * rowHeight, room = view.clientHeight - headHeight - rowHeight;
    if (top >= 0) {
      view.scrollTop = centre ? top - Math.floor(room / 2 / rowHeight) * rowHeight : Math.max(top - room, Math.min(top, view.scrollTop));
      const lane = byId("lanes").children[this.#columns.get(this.#rows[row].lane ?? 0) ?? 0].getBoundingClientRect();
      const { left, right } = view.getBoundingClientRect();
      if (lane.left < left || lane.right > right + 1) view.scrollLeft += lane.left - (left + right) / 2;
    }
    this.#draw();
  }

  /**
   * @param {HTMLElement} e
   * @param {number} lane
   */
  #placeAt(e, lane) {
    const column = this.#columns.get(lane) ?? 0;
    e.style.setProperty("--x", column === 0 ? "0px" : `calc(var(--first) + ${column - 1} * var(--lane))`);
    return e;
  }

  #layOut() {
    const { style, clientWidth } = this.#view, computed = getComputedStyle(this.#view), clients = this.#columns.size - 1;
    const free = ["--gutter", "--server", "--first"].reduce((rest, name) => rest - parseFloat(computed.getPropertyValue(name)), clientWidth);
    style.setProperty("--clients", String(clients));
    style.setProperty("--lane", `${Math.max(minLane, Math.min(maxLane, Math.floor(free / (clients - 0.5))))}px`);
    style.setProperty("--view", `${clientWidth}px`);
    this.#draw();
  }

  #draw() {
    const spare = 8, first = Math.max(0, Math.floor(this.#view.scrollTop / rowHeight) - spare);
    const visible = this.#shown.slice(first, first + Math.ceil(this.#view.clientHeight / rowHeight) + 2 * spare);
    byId("rows").replaceChildren(...visible.map((row, i) => this.#renderRow(row, first + i)));
    if (visible.includes(this.#selected)) {
      this.#view.setAttribute("aria-activedescendant", `row-${this.#selected}`);
    } else {
      this.#view.removeAttribute("aria-activedescendant");
    }
  }

  /**
   * @param {number} index
   * @param {number} position
   */
  #renderRow(index, position) {
    const row = this.#rows[index];
    const where = element("span", "where", element("span", "", String(row.line || "end")), " ", element("span", "time", row.time ?? ""));
    const caption = element("div", "caption", where, " ", element("span", "label", row.text), " ", row.mark ? badge(row.mark) : "");
    const e = element("div", `row ${row.role} ${row.mark ?? ""} ${row.routine ? "routine" : ""}`, caption);
    if (row.lane) e.append(this.#placeAt(element("div", "arrow"), row.lane));
    e.id = `row-${index}`;
    e.style.top = `${position * rowHeight}px`;
    const attributes = { role: "option", "aria-selected": index === this.#selected, "aria-posinset": position + 1, "aria-setsize": this.#shown.length };
    for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, String(value));
    return e;
  }
}
