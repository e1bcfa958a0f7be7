// The panel beside the diagram: the selected step, and the differences of a replay.

import { badge, element, link } from "./dom.js";
import { renderFrame } from "./frame.js";

/** @import { Difference, Finding, Transcript } from "./main.js" */

/** The number of differences in one list. The diagram marks all. */
const maxListed = 500;

/** @type {Record<string, string | undefined>} */
const markTexts = {
  untried: "This step was not played.",
  optional: "This run did not need this step.",
  follows: "This difference probably follows from an earlier one.",
  minor: "This difference does not fail the replay.",
};

/**
 * Returns a text in which each "line N" is a link.
 * @param {Transcript} t
 * @param {string} text
 */
const linkLines = (t, text) => text.split(/\b(line \d+)/).map((part, i) => (i % 2 ? link(t.linkToLine(Number(part.slice(5))), part) : part));

/**
 * Returns the error and the hints of a replay.
 * @param {Transcript} t
 */
export function renderOutcome(t) {
  const { error, hints = [] } = t.data;
  return [...(error ? [element("p", "error", ...linkLines(t, error))] : []), ...hints.map((hint) => element("p", "hint", ...linkLines(t, hint)))];
}

/**
 * Returns the lists of differences. Those that need no attention are folded.
 * @param {Transcript} t
 */
export function renderFindings(t) {
  const groups = [
    { title: "Differences", classes: ["first", "differs"], open: true },
    { title: "Differences that follow from these", classes: ["follows"], open: false },
    { title: "Accepted differences", classes: ["accepted"], open: false },
    { title: "Minor differences", classes: ["minor"], open: false },
  ];
  return groups.flatMap(({ title, classes, open }) => {
    const all = (t.data.findings ?? []).filter((f) => classes.includes(f.class));
    const items = all.slice(0, maxListed).map((f) => element("li", "", link(t.linkToRow(f.row), `${describePlace(t, f.row)}, ${f.title}`)));
    if (all.length > maxListed) items.push(element("li", "soft", `The diagram has ${all.length - maxListed} more.`));
    const list = Object.assign(element("details", "", element("summary", "", `${title} (${all.length})`), element("ul", "", ...items)), { open });
    return all.length > 0 ? [list] : [];
  });
}

/**
 * @param {Transcript} t
 * @param {number} row
 */
function describePlace(t, row) {
  const { line } = t.data.rows[row];
  return line ? `Line ${line}` : "At the end";
}

/**
 * Returns the details of a row.
 * @param {Transcript} t
 * @param {number} index
 */
export function renderStep(t, index) {
  const row = t.data.rows[index];
  if (!row) return t.data.rows.length > 0 ? [element("p", "soft", "Select a step to see its frame. The arrow keys move through the diagram.")] : [];
  const frame = t.frames()[index], findings = (t.data.findings ?? []).filter((f) => f.row === index);
  const parts = [element("h2", "", link(t.linkToRow(index), describePlace(t, index)), frame ? `: ${row.text}` : "")];
  if (row.note) parts.push(element("p", "soft", row.note));
  if (findings.length > 0) return [...parts, ...findings.slice(0, maxListed).map((f) => renderFinding(t, f, frame))];
  if (row.mark) parts.push(element("p", "", badge(row.mark), ` ${markTexts[row.mark]}`));
  return [...parts, renderFrame(frame, [], t.data.names)];
}

/**
 * @param {Transcript} t
 * @param {Finding} f
 * @param {string} frame The step's, or "".
 */
function renderFinding(t, f, frame) {
  const e = element("div", "finding", element("p", "", badge(f.class), " ", element("b", "", f.title)));
  const note = f.accepted ? `Accepted: ${f.accepted}` : markTexts[f.class];
  if (f.cause) e.append(element("p", "", "After ", ...linkLines(t, f.cause), "."));
  if (note) e.append(element("p", "soft", note));
  if (f.differences) e.append(renderDifferences(f.differences, t.data.compared ? ["Old server", "New server"] : ["Expected", "Arrived"]));
  const isExpected = t.data.rows[f.row].role === "event" || f.arrived;
  const expected = element("div", "pane expected", element("h3", "", isExpected ? "Expected" : "Step"));
  expected.append(frame ? renderFrame(frame, f.differences ?? [], t.data.names) : element("p", "soft", "No step expects this."));
  const server = t.data.compared ? ` from the ${f.isOld ? "old" : "new"} server` : "";
  const arrived = element("div", "pane arrived", element("h3", "", `Arrived${server}${f.isMissing ? " instead" : ""}`));
  if (f.arrived) {
    arrived.append(...f.arrived.map((text) => renderFrame(text, f.differences ?? [], {})));
    e.append(element("div", "pair", expected, arrived));
  } else if (frame) {
    e.append(expected);
  }
  return e;
}

/**
 * @param {Difference[]} differences
 * @param {string[]} sides
 */
function renderDifferences(differences, sides) {
  const first = differences.some((d) => d.path) ? 0 : 1;
  /** @type {(tag: string, cells: string[], kind?: string) => HTMLElement} */
  const tableRow = (tag, cells, kind = "") => element("tr", kind, ...cells.slice(first).map((text) => element(tag, "", text)));
  return element("table", "", tableRow("th", ["Field", ...sides]), ...differences.map((d) => tableRow("td", [d.path, d.want, d.got], d.kind)));
}
