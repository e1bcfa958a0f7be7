// The requests that the nodes have refused as unknown or unsupported.

import { get } from "./api.js";
import { describeUnanswered } from "./nodes-text.js";
import { inView, poll } from "./poll.js";
import { cell, keyedRow, show } from "./table.js";
import { setVisible, update } from "./update.js";

/** @typedef {{dialect: string, name: string, user_agent: string, count: number, last: string}} Entry */

poll("unsupported-problem", inView("diagnostics"), async (signal) => {
  /** @type {{requests: Entry[], evicted: number, unanswered?: import("./nodes-text.js").Unanswered[]}} */
  const { requests, evicted, unanswered } = await get("unsupported", signal);
  const rows = requests.map((r) => keyedRow(JSON.stringify([r.dialect, r.name, r.user_agent]),
    cell(r.dialect), cell(r.name, "text"), cell(String(r.count)), cell(new Date(r.last).toLocaleString(), "state"), cell(r.user_agent, "text")));
  update("unsupported-unanswered", describeUnanswered(unanswered));
  show("unsupported", ["Dialect", "Request", "Count", "Last", "User agent"], rows, "None since the nodes started.");
  setVisible("unsupported-evicted", evicted > 0);
  update("unsupported-evicted", `The list is full. Older requests that are not shown: ${evicted}.`);
}, 5000);
