// The charts of sessions per day. Each day is one unit wide, and CSS stretches the drawing.

import { el } from "./common.js";

const height = 100;
const minBar = 4; // a single session stays visible beside a busy day

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {...(Node | string)} children
 */
function svg(tag, attributes, ...children) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, String(value));
  e.append(...children);
  return e;
}

/** @param {string} date in UTC */
const formatDay = (date) => new Date(date).toLocaleDateString(undefined, { dateStyle: "medium", timeZone: "UTC" });

/**
 * @param {number[]} heights
 * @param {string} className
 */
const drawBars = (heights, className) =>
  svg("path", { class: className, d: heights.map((h, i) => h ? `M${i + 0.1} ${height}v${-h}h.8v${h}z` : "").join("") });

/**
 * @param {string[]} days
 * @param {number[]} sessions
 */
export function drawSparkline(days, sessions) {
  const peak = Math.max(...sessions), used = sessions.filter(Boolean).length;
  const label = peak ? `Sessions on ${used} of ${days.length} days, at most ${peak} on ${formatDay(days[sessions.indexOf(peak)])}` : "No sessions";
  return svg("svg", { class: "clients-bars", viewBox: `0 0 ${days.length} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": label },
    drawBars(sessions.map((n) => n && Math.max(minBar, Math.round(height * n / peak))), "sessions"));
}

/**
 * Returns the chart of a dialect. Each day has a tooltip.
 * @param {string[]} days
 * @param {{sessions_per_day: number[], used_per_day: boolean[], counted_since?: string}} use
 */
export function drawChart(days, { sessions_per_day: sessions, used_per_day: used, counted_since: since }) {
  const chart = drawSparkline(days, sessions), otherUse = used.map((isUsed, i) => isUsed && !sessions[i]);
  const uncounted = days.filter((date) => date < (since ?? "").slice(0, 10)).length;
  chart.prepend(svg("rect", { class: "uncounted", width: uncounted, height }));
  chart.append(drawBars(otherUse.map((isUsed) => isUsed ? 2 * minBar : 0), "other"), ...days.map((date, i) => svg("rect", { class: "day", x: i, width: 1, height },
    svg("title", {}, `${formatDay(date)}: ${otherUse[i] ? "used without a new session" : "sessions: " + sessions[i].toLocaleString()}`))));
  const drawKey = (/** @type {string} */ className, /** @type {string} */ text) => el("span", { className: "clients-key " + className }, text);
  return el("figure", {},
    el("figcaption", {}, drawKey("sessions", `Sessions per day, at most ${Math.max(...sessions).toLocaleString()}`),
      otherUse.includes(true) ? drawKey("other", "Used without a new session") : null, uncounted ? drawKey("uncounted", "Not fully counted") : null),
    chart, el("div", { className: "clients-axis" }, el("span", {}, formatDay(days[0])), el("span", {}, formatDay(days[days.length - 1]))));
}
