// Reads the page's data, and connects the filters, the diagram, the details and the address.
// The address ends in #L12 for a line, #R7 for a row without a step, and #F2 or #F2-L12 if the page has several files.

import { renderFindings, renderOutcome, renderStep } from "./details.js";
import { Diagram } from "./diagram.js";
import { badge, byId, element, inputById, link } from "./dom.js";

/** @typedef {{name: string, title: string, verdict: string, summary: string}} FileItem verdict is "" without a replay. */
/** @typedef {{path: string, want: string, got: string, kind?: string}} Difference path is "" for a whole step. */
/** @typedef {{name: string, detail: string}} Lane */
/**
 * @typedef {object} Row
 * @property {number} line 0 for a difference at the end.
 * @property {string} [time]
 * @property {number} [lane] Absent without a client.
 * @property {"request" | "event" | "action" | "check"} role
 * @property {string} text
 * @property {string} [note]
 * @property {boolean} [routine]
 * @property {string} [mark] The class of a finding, "untried" or "optional".
 */
/**
 * @typedef {object} Finding
 * @property {number} row
 * @property {"first" | "differs" | "follows" | "accepted" | "minor"} class
 * @property {string} title
 * @property {string} cause
 * @property {string} accepted The reason.
 * @property {Difference[]} [differences]
 * @property {string[]} [arrived]
 * @property {boolean} isMissing
 * @property {boolean} isOld
 */
/**
 * @typedef {object} Data
 * @property {Lane[]} lanes
 * @property {Row[]} rows
 * @property {Record<string, string>} names By variable.
 * @property {boolean} all Whether routine steps are shown at first.
 * @property {string} error
 * @property {string[]} [hints]
 * @property {boolean} compared
 * @property {Finding[]} [findings]
 */

/** @param {string} id */
const readBlock = (id) => byId(id).textContent ?? "";

/** @type {FileItem[]} */
const files = JSON.parse(readBlock("files"));

export class Transcript {
  /** @type {string[] | undefined} */
  #frames;

  /** @param {number} index */
  constructor(index) {
    this.index = index;
    this.prefix = files.length > 1 ? `#F${index + 1}-` : "#";
    /** @type {Data} */
    this.data = JSON.parse(readBlock(`diagram-${index}`));
  }

  /** Returns the JSON text of each row; "" for a row without a step. */
  frames() {
    return (this.#frames ??= readBlock(`frames-${this.index}`).replace(/\\\\|\\u003c/g, (m) => (m === "\\\\" ? m : "<")).split("\n"));
  }

  /**
   * Returns the row of a line's step, or of the next step. Rows without a step come before the step of their line.
   * @param {number} line
   */
  findLine(line) {
    const { rows } = this.data;
    return rows.findIndex((row, i) => row.line >= line && rows[i + 1]?.line !== row.line);
  }

  /** Returns the row of the first difference or of the error, or -1. */
  findFailure() {
    const first = this.data.findings?.find((f) => f.class === "first"), line = /\bline (\d+)/.exec(this.data.error);
    return first?.row ?? (line ? this.findLine(Number(line[1])) : -1);
  }

  /** @param {number} line */
  linkToLine(line) {
    return `${this.prefix}L${line}`;
  }

  /** @param {number} row */
  linkToRow(row) {
    const { line } = this.data.rows[row];
    return line && this.data.rows[row + 1]?.line !== line ? this.linkToLine(line) : `${this.prefix}R${row}`;
  }
}

const filters = { client: inputById("client"), search: inputById("search"), all: inputById("all") };
const diagram = new Diagram((row) => {
  selectRow(row, false);
  try {
    history.replaceState(null, "", current.linkToRow(row));
  } catch {
    // Safari limits the rate, and a sandboxed page has no history. The heading of the details has the same link.
  }
});
/** @type {Transcript} */
let current;
let selected = -1;

/** @param {number} index */
function openFile(index) {
  const file = files[index];
  current = new Transcript(index);
  selected = -1;
  byId("name").textContent = file.name;
  byId("about").textContent = [file.title, file.summary].filter(Boolean).join(" · ");
  Object.assign(byId("verdict"), { className: badge(file.verdict).className, textContent: file.verdict, hidden: !file.verdict });
  document.querySelector("main")?.classList.toggle("failed", file.verdict !== "" && file.verdict !== "matches");
  document.querySelector("#suite [aria-current]")?.removeAttribute("aria-current");
  document.querySelectorAll("#suite a")[index]?.setAttribute("aria-current", "true");
  filters.client.replaceChildren(...current.data.lanes.map((lane, i) => new Option(i ? lane.name : "All", String(i))));
  filters.search.value = "";
  filters.all.checked = current.data.all;
  byId("outcome").replaceChildren(...renderOutcome(current));
  byId("findings").replaceChildren(...renderFindings(current));
}

/** A search also covers the routine steps and the frames. */
function applyFilters() {
  const { rows, lanes } = current.data, lane = Number(filters.client.value), words = filters.search.value.trim().toLowerCase();
  /** @type {(row: Row, i: number) => boolean} */
  const matches = words
    ? (row, i) => `${row.text}\n${row.note ?? ""}\n${row.mark ?? ""}\n${current.frames()[i]}`.toLowerCase().includes(words)
    : (row, i) => filters.all.checked || i === selected || !isRoutine(row, i);
  const shown = [...rows.keys()].filter((i) => (!lane || rows[i].lane === lane) && matches(rows[i], i));
  diagram.show(rows, shown, [...lanes.entries()].filter(([i]) => !lane || i === 0 || i === lane));
  diagram.select(selected, true);
  byId("count").textContent = `${shown.length.toLocaleString("en")} of ${rows.length.toLocaleString("en")} rows`;
}

/**
 * @param {Row} row
 * @param {number} index
 */
function isRoutine(row, index) {
  if (row.mark === "minor") return row.routine || !current.frames()[index];
  return row.routine && (!row.mark || row.mark === "untried" || row.mark === "optional");
}

/**
 * @param {number} row
 * @param {boolean} centre
 */
function selectRow(row, centre) {
  selected = row;
  diagram.select(row, centre);
  byId("step").replaceChildren(...renderStep(current, row));
  byId("panel").scrollTop = 0;
}

/** @param {string} hash */
function followAddress(hash) {
  const [, file = "1", kind, number] = /^#(?:F(\d+)-?)?(?:([LR])(\d+))?$/.exec(hash) ?? [];
  const index = files[Number(file) - 1] ? Number(file) - 1 : 0, isNew = index !== current?.index;
  if (isNew) openFile(index);
  const row = kind === "L" ? current.findLine(Number(number)) : Number(number);
  selected = current.data.rows[row] ? row : current.findFailure();
  if (isNew || !diagram.has(selected)) {
    filters.client.value = "0";
    filters.search.value = "";
    applyFilters();
  }
  selectRow(selected, true);
}

if (files.length > 1) {
  byId("suite").hidden = false;
  byId("total").textContent = document.title;
  for (const [i, file] of files.entries()) byId("file-list").append(element("li", "", link(`#F${i + 1}`, badge(file.verdict), " ", file.name)));
}
for (const filter of Object.values(filters)) filter.addEventListener("input", applyFilters);
inputById("line").addEventListener("change", () => {
  const line = Number(inputById("line").value);
  if (!Number.isInteger(line) || line < 1) return;
  location.hash = current.linkToLine(line);
  followAddress(location.hash);
});
addEventListener("hashchange", () => followAddress(location.hash));
followAddress(location.hash);
