// The connections that the nodes have refused or lost.

import { get } from "./api.js";
import { describeUnanswered, formatMoment } from "./nodes-text.js";
import { inView, poll } from "./poll.js";
import { labelOf } from "./site.js";
import { cell, keyedRow, show } from "./table.js";
import { update } from "./update.js";

/** @typedef {{at: string, node?: string, dialect: string, remote: string, name?: string, room?: string, reason: string}} FailedConnection */

poll("failures-problem", inView("diagnostics"), async (signal) => {
  /** @type {{failures: FailedConnection[], unanswered?: import("./nodes-text.js").Unanswered[]}} */
  const { failures, unanswered } = await get("failures", signal);
  const rows = failures.map((f) => keyedRow(`${f.node} ${f.at}`, cell(formatMoment(f.at), "state"), cell(f.node), cell(f.dialect), cell(f.remote),
    cell(f.name, "text"), cell(f.room && labelOf(f.room), "text"), cell(f.reason, "text bad")));
  update("failures-unanswered", describeUnanswered(unanswered));
  show("failures", ["Time", "Node", "Dialect", "Address", "Name", "Room", "Reason"], rows, "None since the nodes started.");
}, 3000);
