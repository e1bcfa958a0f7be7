// Helpers for the document. No module parses HTML, so text from a transcript stays text.

/**
 * @param {string} tag
 * @param {string} className
 * @param {...(Node | string)} children
 */
export function element(tag, className, ...children) {
  const e = document.createElement(tag);
  if (className) e.className = className;
  e.append(...children);
  return e;
}

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const inputById = (id) => /** @type {HTMLInputElement} */ (byId(id));

/**
 * @param {string} href
 * @param {...(Node | string)} children
 */
export const link = (href, ...children) => Object.assign(element("a", "", ...children), { href });

/** @param {string} mark A verdict, or the mark of a row. */
export const badge = (mark) => element("span", `badge ${mark.replace(" ", "-")}`, mark === "first" ? "first difference" : mark);
