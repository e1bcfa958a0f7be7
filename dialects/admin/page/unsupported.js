// The requests that this node has refused as unknown or unsupported.

import { call, el, open } from "./common.js";
import { cell, show } from "./table.js";

/**
 * @typedef {{dialect: string, name: string, user_agent: string, count: number, last: string}} Entry
 * @typedef {{requests: Entry[], evicted: number}} Report
 */

const evicted = /** @type {HTMLElement} */ (document.getElementById("unsupported-evicted"));

async function refresh() {
  if (document.hidden || !open()) return;
  /** @type {Report} */
  let report;
  try {
    report = await (await call("GET", "unsupported")).json();
  } catch {
    return; // the page's header shows a lost connection
  }
  const rows = report.requests.map((r) => el("tr", {},
    cell(r.dialect), cell(r.name, "text"), cell(String(r.count)), cell(new Date(r.last).toLocaleString(), "state"), cell(r.user_agent, "text")));
  show("unsupported", ["Dialect", "Request", "Count", "Last", "User agent"], rows, "None since this node started.");
  evicted.hidden = !report.evicted;
  evicted.textContent = `The list is full. Older requests that are not shown: ${report.evicted}.`;
}

new MutationObserver(refresh).observe(document.body, { attributeFilter: ["data-state"] });
setInterval(refresh, 5000);
refresh();
