// Tables whose layout does not depend on the length of names.

import { el } from "./common.js";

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
 * Draws a table if it has changed, and preserves the focus and the scroll position.
 * @param {string} id of the container
 * @param {string[]} titles
 * @param {HTMLTableRowElement[]} rows
 */
export function show(id, titles, rows, empty = "") {
  const box = byId(id), head = titles.map((t) => el("th", { scope: "col" }, t));
  const next = rows.length ? el("article", { tabIndex: 0 }, grid(head, rows)) : el("p", { className: "hint" }, empty);
  if (next.isEqualNode(box.firstChild)) return;
  const controls = () => /** @type {HTMLElement[]} */ ([...box.querySelectorAll("article, button, a, select")]);
  const focused = controls().findIndex((c) => c === document.activeElement), top = box.firstElementChild?.scrollTop;
  box.replaceChildren(next);
  next.scrollTop = top;
  controls()[focused]?.focus({ preventScroll: true });
}
