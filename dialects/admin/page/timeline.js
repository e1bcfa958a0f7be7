// The timeline and the charts of a participant. All of them span the whole meeting, so that they can be compared.

import { formatTime, label } from "./calls.js";
import { el } from "./common.js";

/**
 * @import {Measure, Meeting, Participant, Sample, Session} from "./calls.js"
 * @typedef {{from: number, to: number, sample: Sample}} Step in milliseconds since 1970
 * @typedef {{title: string, unit: string, minScale: number, lines: [Measure, string][]}} Chart
 */

const width = 1000, height = 40;

/** @type {Chart[]} */
const charts = [
  { title: "Packet loss", unit: "%", minScale: 10, lines: [["up_loss_percent", "up"], ["down_loss_percent", "down"], ["relay_loss_percent", "relay"]] },
  { title: "Bitrate", unit: "kbit/s", minScale: 100, lines: [["up_kbps", "up"], ["down_kbps", "down"]] },
  { title: "Round trip", unit: "ms", minScale: 200, lines: [["round_trip_ms", ""]] },
  { title: "Paused video tracks", unit: "", minScale: 2, lines: [["paused_video", ""]] },
  { title: "Node load", unit: "%", minScale: 100, lines: [["load_percent", ""]] },
];

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {(Node | string)[]} children
 */
function svg(tag, attributes, ...children) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, String(value));
  e.append(...children);
  return e;
}

/**
 * @param {string} description
 * @param {Node[]} shapes
 */
const drawImage = (description, shapes) =>
  svg("svg", { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": description }, ...shapes);

/** @param {Meeting} m */
function timeScale(m) {
  const start = Date.parse(m.started), length = Math.max(1, Date.parse(m.until) - start);
  return { x: (/** @type {number} */ at) => width * (at - start) / length, at: (/** @type {number} */ share) => start + share * length };
}

/**
 * @param {Session} r
 * @returns {Step[]}
 */
function listSteps({ joined, until, series }) {
  const start = Date.parse(joined), end = Date.parse(until);
  const at = (/** @type {number} */ i) => Math.min(end, start + i * 1000 * (series?.step_seconds ?? 0));
  return (series?.samples ?? []).map((sample, i) => ({ from: at(i), to: at(i + 1), sample }));
}

/**
 * Merges adjacent steps that have the same cause.
 * @param {Participant} p
 */
function listImpairedPeriods(p) {
  /** @type {{from: number, to: number, cause: string}[]} */
  const periods = [];
  for (const { from, to, sample: { cause } } of p.records.flatMap(listSteps)) {
    const last = periods.at(-1);
    if (last?.to === from && last.cause === cause) last.to = to;
    else if (cause) periods.push({ from, to, cause });
  }
  return periods;
}

/** @param {Meeting} m */
export const drawAxis = (m) => el("div", { className: "axis" }, ...[0, 0.5, 1].map((share) => el("span", {}, formatTime(timeScale(m).at(share)))));

/**
 * Shows when a participant was present, and when the call was impaired.
 * @param {Meeting} m
 * @param {Participant} p
 */
export function drawTimeline(m, p) {
  const { x } = timeScale(m), minWidth = 3;
  const present = p.records.map((r) => ({ from: Date.parse(r.joined), to: Date.parse(r.until), cause: "" }));
  const bars = [...present, ...listImpairedPeriods(p)].map(({ from, to, cause }) => svg("rect", {
    x: Math.min(x(from), width - minWidth), width: Math.max(minWidth, x(to) - x(from)),
    ...cause ? { class: "impaired", height } : { y: height / 3, height: height / 3 },
  }, svg("title", {}, `${label(cause || "present")} from ${formatTime(from)} to ${formatTime(to)}`)));
  return el("div", { className: "timeline" }, drawImage(bars.map((bar) => bar.textContent).join("; "), bars));
}

/**
 * The caption shows the maxima, or the values under the pointer.
 * @param {Meeting} m
 * @param {Step[]} steps
 * @param {Chart} chart
 */
function drawChart(m, steps, { title, unit, minScale, lines }) {
  const { x, at } = timeScale(m);
  const maxima = lines.map(([key]) => steps.reduce((max, s) => Math.max(max, s.sample[key]), 0));
  const top = Math.max(minScale, ...maxima);
  const image = drawImage(`${title} over time`, lines.map(([key, name]) => svg("path", {
    class: name,
    d: steps.map((s, i) => `${steps[i - 1]?.to === s.from ? "L" : "M"}${x(s.from)} ${height - 1 - (height - 2) * s.sample[key] / top}H${x(s.to)}`).join(""),
  })));
  const caption = el("figcaption");
  const showValues = (/** @type {Step | undefined} */ step) => caption.replaceChildren(
    el("b", {}, title), step ? `at ${formatTime(step.from)}` : steps.length ? "maximum" : "not measured",
    ...steps.length ? lines.map(([key, name], i) => el("span", { className: "key " + name }, `${name} ${step?.sample[key] ?? maxima[i]} ${unit}`)) : []);
  image.onpointermove = (e) => {
    const box = image.getBoundingClientRect(), time = at((e.clientX - box.left) / box.width);
    showValues(steps.find((s) => s.from <= time && time < s.to));
  };
  image.onpointerleave = () => showValues(undefined);
  showValues(undefined);
  return el("figure", { className: "chart" }, caption, image);
}

/**
 * @param {Meeting} m
 * @param {Participant} p
 */
export function drawCharts(m, p) {
  const steps = p.records.flatMap(listSteps), withRoundTrip = steps.filter((s) => s.sample.round_trip_ms);
  if (!steps.length) return [el("p", { className: "hint" }, "No media was measured.")];
  return [...charts.map((c) => drawChart(m, c.lines[0][0] === "round_trip_ms" ? withRoundTrip : steps, c)), drawAxis(m)];
}
