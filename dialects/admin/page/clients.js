// The report of the clients in use. The URL's fragment holds its period: #clients?days=90.

import { drawChart, drawSparkline } from "./clients-chart.js";
import { call, el, open } from "./common.js";
import { describeUnanswered } from "./nodes-text.js";
import { byId, cell, grid } from "./table.js";

/**
 * @typedef {{sessions: number, api_calls: number, unsupported: number, last_use?: string, sessions_per_day: number[]}} Series
 * @typedef {Series & {client: string, version: string, unsupported_requests?: {name: string, count: number}[]}} Client
 * @typedef {Series & {dialect: string, enabled: boolean, status: "used" | "unused" | "unknown", counted_since?: string, unused_since?: string,
 *   used_per_day: boolean[], clients: Client[]}} Dialect
 * @typedef {{days: string[], dialects: Dialect[], history: boolean, unanswered?: import("./nodes-text.js").Unanswered[]}} Report
 */

const periods = [7, 30, 90, 366]; // days
const defaultPeriod = "30";
const firstRows = 8;
const timeout = 60000; // ms; a year of a large site can take seconds
const day = 86400000; // ms
const shortObservation = 7; // days

const period = el("select", { id: "clients-days" }, ...periods.map((days) => el("option", { value: days }, `Last ${days} days`)));
const problem = el("p", { id: "clients-problem", role: "alert" }), state = el("p", { id: "clients-state", className: "hint", role: "status" });
const list = el("div", { id: "clients-list" });
let loading = new AbortController();

/** @param {number} n */
const formatNumber = (n) => n.toLocaleString();

/** @param {string} time */
const formatDate = (time) => new Date(time).toLocaleDateString(undefined, { dateStyle: "medium" });

/** @param {string} time */
const daysSince = (time) => Math.floor((Date.now() - Date.parse(time)) / day);

/**
 * @param {number} n
 * @param {string} noun
 */
const count = (n, noun) => `${formatNumber(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {string | undefined} time */
function drawLastUse(time) {
  if (!time) return "never";
  const minutes = Math.floor((Date.now() - Date.parse(time)) / 60000);
  const age = minutes < 60 ? count(minutes, "minute") : minutes < 48 * 60 ? count(Math.floor(minutes / 60), "hour") : count(daysSince(time), "day");
  return el("time", { dateTime: time, title: new Date(time).toLocaleString() }, minutes < 2 ? "just now" : age + " ago");
}

/** @param {Dialect} d */
function drawStatus(d) {
  const [text, grade] = { used: ["used", "used"], unused: ["unused", "good"], unknown: ["unknown", "bad"] }[d.status];
  return el("span", { className: "badge " + grade }, d.enabled || d.status === "unknown" ? text : text + ", now off");
}

/** @param {Dialect} d */
function describeUse(d) {
  if (d.status === "unknown") return ["No use is stored, but the counts of a node are missing."];
  const counted = d.counted_since ? ` Counted since ${formatDate(d.counted_since)}.` : "";
  if (d.status === "used") {
    return ["Last use: ", drawLastUse(d.last_use), `. ${count(d.sessions, "session")}${d.api_calls ? " and " + count(d.api_calls, "API call") : ""}.${counted}`];
  }
  const since = d.unused_since ?? new Date().toJSON(), days = daysSince(since);
  return [`No use since ${formatDate(since)} (${days ? count(days, "day") : "less than a day"}).${counted}`,
    days < shortObservation ? " That is too short to include weekly meetings." : ""];
}

/**
 * @param {Report} report
 * @param {Dialect} d
 * @param {Client} c
 */
function drawClient(report, d, c) {
  const name = `${c.client} ${c.version}`.trim();
  const query = new URLSearchParams({ dialect: d.dialect, client: c.client, version: c.version || "-" });
  const hasSessions = report.history && (c.sessions || c.last_use && !c.api_calls) && !["(other)", "(lobby)"].includes(c.client);
  const requests = (c.unsupported_requests ?? []).map((r) => el("li", {}, el("code", {}, r.name), ` × ${formatNumber(r.count)}`));
  return el("tr", {},
    cell(hasSessions ? el("a", { href: "#history?" + query, title: "Show its sessions" }, name) : name, "state"),
    cell(drawLastUse(c.last_use), "state"), cell(formatNumber(c.sessions), "number"),
    cell(drawSparkline(report.days, c.sessions_per_day), "state"), cell(formatNumber(c.api_calls), "number"),
    cell(c.unsupported ? el("div", {}, el("b", { className: "bad" }, formatNumber(c.unsupported)), el("ul", {}, ...requests)) : undefined));
}

/**
 * Shows the clients with the most sessions, and those with unsupported requests. A button adds the others.
 * @param {Report} report
 * @param {Dialect} d
 */
function drawClients(report, d) {
  if (!d.clients.length) return [];
  const drawTable = (/** @type {Client[]} */ clients) => Object.assign(grid(
    ["Client", "Last use", "Sessions", "Per day", "API calls", "Unsupported requests"]
      .map((title, i) => el("th", { scope: "col", className: i === 2 || i === 4 ? "number" : "" }, title)),
    clients.map((c) => drawClient(report, d, c))), { ariaLabel: "Clients of " + d.dialect, tabIndex: -1 });
  const first = d.clients.filter((c, i) => i < firstRows || c.unsupported).slice(0, 3 * firstRows), table = drawTable(first);
  if (first.length === d.clients.length) return [table];
  const more = el("button", { type: "button", className: "clients-more" }, `Show all ${formatNumber(d.clients.length)} versions`);
  more.onclick = () => {
    const all = drawTable(d.clients);
    table.replaceWith(all);
    more.remove();
    all.focus({ preventScroll: true });
  };
  return [table, more];
}

/** @param {Report} report */
function showReport(report) {
  problem.textContent = describeUnanswered(report.unanswered);
  const names = (/** @type {string} */ status) => report.dialects.filter((d) => d.enabled && d.status === status).map((d) => d.dialect).join(", ");
  state.replaceChildren(
    ...Object.entries({ used: "Used in this period", unused: "Unused", unknown: "Unknown" }).filter(([status]) => names(status))
      .map(([status, title]) => el("span", { className: "clients-answer" }, el("b", {}, title + ": "), names(status) + ". ")),
    el("span", {}, "Days are in UTC. Replays do not count." + (report.history ? " Select a client to list its sessions." : "")));
  list.replaceChildren(...report.dialects.map((d) => el("article", { id: "clients-of-" + d.dialect },
    el("header", {}, el("h3", {}, d.dialect), drawStatus(d), el("p", {}, ...describeUse(d))),
    d.status === "used" ? drawChart(report.days, d) : null, ...drawClients(report, d))));
}

async function load() {
  const [matched, search] = /^#clients(\?.*)?$/.exec(location.hash) ?? [];
  loading.abort();
  for (const part of [list, problem, state]) part.replaceChildren();
  if (!matched || !open()) return;
  const { signal } = loading = new AbortController(), days = new URLSearchParams(search).get("days") ?? defaultPeriod;
  period.value = days;
  state.textContent = "Loading…";
  try {
    showReport(await (await call("GET", "clients?" + new URLSearchParams({ days }), undefined, signal, timeout)).json());
  } catch (e) {
    if (signal.aborted) return;
    state.textContent = "";
    problem.textContent = `Cannot load the report: ${/** @type {Error} */ (e).message}`;
  }
}

period.onchange = () => { location.hash = "#clients?days=" + period.value; };
byId("clients").append(
  el("div", { className: "clients-bar" }, el("h2", { id: "clients-title" }, "Clients in use"),
    el("label", {}, el("span", { className: "sr" }, "Period"), period), el("button", { type: "button", onclick: load }, "Refresh")),
  problem, state, list);
addEventListener("hashchange", load);
// A reconnect sets the same state again, and must not replace the tables.
new MutationObserver(([change]) => change.oldValue !== document.body.dataset.state && load())
  .observe(document.body, { attributeFilter: ["data-state"], attributeOldValue: true });
load();
