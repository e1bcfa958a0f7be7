// Tables whose layout does not depend on the length of names.

import { el } from "./common.js";
import { update } from "./update.js";

const maxUnclipped = 16; // characters

/** @param {string} id */
export const byId = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

/** @param {string | Node | undefined} content */
export const cell = (content, className = "") => el("td", { className }, content || "–");

/**
 * @param {string} textContent
 * @param {() => unknown} onclick
 */
export const button = (textContent, onclick, className = "") => el("button", { type: "button", textContent, onclick, className });

/**
 * Limits a text to two lines. The tooltip has all of it.
 * @param {string} text
 */
export const clip = (text) => text.length > maxUnclipped ? el("span", { className: "clip", title: text }, text) : text;

/**
 * Returns a table. Its cells carry their column's title, which a narrow screen shows before them.
 * @param {HTMLElement[]} head
 * @param {HTMLTableRowElement[]} rows
 */
export function grid(head, rows) {
  for (const td of rows.filter((row) => row.className !== "more").flatMap((row) => [...row.cells])) {
    td.dataset.title = head[td.cellIndex]?.textContent || "";
    if (td.matches(".state, .number")) continue;
    for (const node of [...td.childNodes]) if (node instanceof Text) node.replaceWith(clip(node.data));
  }
  for (const title of head) if (!title.textContent) title.append(el("span", { className: "sr" }, "Actions"));
  return el("table", {}, el("thead", {}, el("tr", {}, ...head)), el("tbody", {}, ...rows));
}

/**
 * Draws a table, or updates it in place. A row that can change needs a key; see `update`.
 * @param {string} id of the container
 * @param {string[]} titles
 * @param {HTMLTableRowElement[]} rows
 */
export function show(id, titles, rows, empty = "") {
  const isNumber = (/** @type {number} */ column) => rows[0]?.cells[column]?.classList.contains("number");
  const head = titles.map((title, column) => el("th", { scope: "col", className: isNumber(column) ? "number" : "" }, title));
  update(id, rows.length ? el("article", { tabIndex: 0 }, grid(head, rows)) : el("p", { className: "hint" }, empty));
}

/**
 * Returns a row that keeps its element, and so the focus, while its key is in the table.
 * @param {string} key
 * @param {...(HTMLElement | null)} cells
 * @returns {HTMLTableRowElement}
 */
export function keyedRow(key, ...cells) {
  const tr = el("tr", {}, ...cells);
  tr.dataset.key = key;
  return tr;
}

/** @param {string} text */
export const badge = (text, grade = "", title = text) => el("span", { className: "badge " + grade, title }, text);
