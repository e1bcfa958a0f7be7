// The taps that record signalling on this node, and their files.

import { act, actionButton, onSubmit, report } from "./actions.js";
import { get, send } from "./api.js";
import { el, size } from "./common.js";
import { formatMoment } from "./nodes-text.js";
import { inView, poll } from "./poll.js";
import { labelOf } from "./site.js";
import { byId, cell, keyedRow, show } from "./table.js";
import { setVisible, update } from "./update.js";

/**
 * @typedef {{dialect?: string, room?: string, since: string, stopped?: string}} Tap
 * @typedef {{name: string, bytes: number}} Transcript
 */

const downloadTimeout = 300000; // ms
const refresh = poll("recording-problem", inView("diagnostics"), load);

/**
 * A link cannot send the key, so the file is fetched first.
 * @param {string} name
 */
async function download(name) {
  const response = await send("GET", "transcripts/" + encodeURIComponent(name), undefined, AbortSignal.timeout(downloadTimeout));
  const href = URL.createObjectURL(await response.blob());
  el("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

/** @param {Tap} tap */
function buildTapRow({ dialect, room, since, stopped }) {
  const verb = stopped ? "Dismiss" : "Stop";
  return keyedRow(JSON.stringify([dialect, room]), cell(dialect || "any"), cell(room ? labelOf(room) : "any", "text"), cell(formatMoment(since), "state"),
    stopped ? cell("stopped: " + stopped, "text bad") : cell("recording", "good"),
    el("td", { className: "actions" }, actionButton(verb, () => act(`${verb} the tap`, "POST", "transcripts", { dialect, room, on: false }).then(refresh), { key: "stop" })));
}

/** @param {Transcript} file */
function buildFileRow({ name, bytes }) {
  const remove = () => confirm(`Delete ${name}?`) && act(`Delete ${name}`, "DELETE", "transcripts/" + encodeURIComponent(name)).then(refresh);
  return keyedRow(name, cell(name, "text"), cell(size(bytes), "state"), el("td", { className: "actions" },
    actionButton("Download", () => report(`Download ${name}`, () => download(name))), actionButton("Delete", remove, { danger: true })));
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {{enabled: boolean, dialects: string[], recordings: Tap[], files: Transcript[]} | null} */
  const all = await get("transcripts", signal).catch((error) => error.status === 404 ? null : Promise.reject(error));
  setVisible("recording", all !== null);
  if (!all) return;
  setVisible("recording-off", !all.enabled);
  setVisible("record", all.enabled);
  update("record-dialect", new Option("any", ""), ...all.dialects.map((dialect) => new Option(dialect)));
  show("recordings", ["Dialect", "Room", "Since", "State", ""], all.recordings.map(buildTapRow));
  show("files", ["Transcript", "Size", ""], all.files.map(buildFileRow));
}

onSubmit("record", () => act("Start the tap", "POST", "transcripts", { dialect: byId("record-dialect").value, room: byId("record-room").value, on: true }).then(refresh));
