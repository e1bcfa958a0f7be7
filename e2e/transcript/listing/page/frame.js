// Formats a frame. It works on the JSON text, because parsing would change long numbers and the order of keys, and
// would turn the escapes of control characters back into these characters.

import { element } from "./dom.js";

/** @import { Difference } from "./main.js" */

/** Matches a matcher without nested objects, a string, an empty object or list, punctuation, or any other value. */
const tokens = /\{"\$(?:cap|ref|any|absent)":(?:"[^"\\]*"|true)\}|"(?:[^"\\]|\\.)*"?|\{\}|\[\]|[{}[\],:]|[^{}[\],:"]+/g;

/** The keys of matchers and steps that are no part of a difference's path. */
const wrappers = /^\$\.expect\.body|\.\$(?:json|maybe|sdp|unordered)/g;

const maxDepth = 12;

/** @typedef {{text: string, depth: number, path: string}} FrameLine */

/**
 * Returns one line for each value, with its path as in a difference.
 * @param {string} json
 */
function splitFrame(json) {
  /** @type {FrameLine[]} */
  const lines = [];
  /** @type {{path: string, index: number}[]} index is -1 for an object */
  const open = [];
  let line = { text: "", depth: 0, path: "$" };
  const nextLine = () => {
    lines.push(line);
    const parent = open.at(-1) ?? { path: "$", index: -1 };
    line = { text: "", depth: open.length, path: parent.index < 0 ? parent.path : `${parent.path}[${parent.index++}]` };
  };
  for (const [token] of json.matchAll(tokens)) {
    if (token === "}" || token === "]") {
      const path = open.pop()?.path ?? "$";
      lines.push(line);
      line = { text: "", depth: open.length, path };
    }
    if (token === ":") line.path += `.${line.text.slice(1, -1)}`;
    line.text += token === ":" ? ": " : token;
    if (token === "{" || token === "[") open.push({ path: line.path, index: token === "[" ? 0 : -1 });
    if (token === "{" || token === "[" || token === ",") nextLine();
  }
  return [...lines, line].map((l) => ({ ...l, path: l.path.replace(wrappers, (w) => (w.startsWith("$") ? "$" : "")) }));
}

/**
 * Reports whether a path is another one, or lies below it.
 * @param {string} path
 * @param {string} parent
 */
const isWithin = (path, parent) => path.startsWith(parent) && /^$|^[.[{]/.test(path.slice(parent.length));

/**
 * Returns the difference that marks a line.
 * @param {FrameLine} line
 * @param {Difference[]} differences
 */
function findDifference(line, differences) {
  const isValue = !/[{[]$|^[}\]]/.test(line.text);
  return differences.find(({ path }) => path && (isWithin(line.path, path) || (isValue && isWithin(path, line.path))));
}

/**
 * Returns the names of the variables in a line.
 * @param {string} text
 * @param {Record<string, string>} names
 */
function namesIn(text, names) {
  const variables = [...text.matchAll(/"\$(?:cap|ref)": ?"([^"]*)"|\$\{([^}]*)\}/g)].map((m) => m[1] ?? m[2]);
  return variables.filter((v) => Object.hasOwn(names, v)).map((v) => names[v]).join(", ");
}

/**
 * Returns a frame with its differing fields marked, and the names of its variables.
 * @param {string} text
 * @param {Difference[]} differences
 * @param {Record<string, string>} names
 */
export function renderFrame(text, differences, names) {
  const pre = element("pre", "");
  for (const line of text.startsWith("{") || text.startsWith("[") ? splitFrame(text) : [{ text, depth: 0, path: "" }]) {
    const difference = findDifference(line, differences);
    const e = element(difference ? "mark" : "span", difference?.kind ?? "", line.text);
    const name = namesIn(line.text, names);
    if (name) e.append(" ", element("i", "", name));
    e.style.setProperty("--depth", String(Math.min(line.depth, maxDepth)));
    pre.append(e);
  }
  return pre;
}
