// Recordings of audio and video.

import { $, act, call, el, open, size } from "./common.js";
import { formatLength, renderLosses } from "./losses.js";
import { button, cell, show } from "./table.js";
import { downloadFile, showSharing } from "./sharing.js";

/**
 * @typedef {object} Recording
 * @property {string} id
 * @property {string} room
 * @property {string} [title]
 * @property {string} state
 * @property {boolean} [paused]
 * @property {string} [reason]
 * @property {{step: string, percent: number, remaining_seconds?: number}} [progress]
 * @property {string} [retry_at]
 * @property {boolean} [retryable]
 * @property {import("./losses.js").Loss[]} [losses]
 * @property {string} created
 * @property {number} seconds
 * @property {{name: string, size: number}[]} files
 */

const pageSize = 50;
const problem = "recorder-problem";

/** @type {Record<string, string>} */
const grades = { active: "good", failed: "bad", limit_reached: "bad" };

/** @param {string} id */
const input = (id) => /** @type {HTMLInputElement} */ ($(id));

/**
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
async function change(method, path, body) {
  await act(method, "recorder" + path, body, problem);
  await recorder();
}

/** @param {Recording} r */
function actions(r) {
  if (r.state === "starting" || r.state === "active") return [button("Stop", () => change("POST", `/${r.id}/stop`, {}))];
  if (r.state === "ending") return [];
  const remove = button("Delete", () => confirm(`Delete this recording of ${r.title || r.room}?`) && change("DELETE", "/" + r.id), "danger");
  if (!r.files.length) return [remove];
  const { name } = r.files[0];
  return [button("Download", () => downloadFile(r.id, name, problem)), button("Share", () => showSharing(r)), remove];
}

/**
 * Returns the elements that show the current or next work on a recording.
 * @param {Recording} r
 */
function work({ progress, retry_at: retryAt }) {
  if (progress) {
    const { step, percent, remaining_seconds: seconds } = progress;
    const left = seconds ? `, about ${formatLength(seconds)} left` : "";
    return [el("div", {}, el("progress", { max: 100, value: percent, ariaLabel: step }), ` ${step}, ${percent}%${left}`)];
  }
  if (!retryAt) return [];
  const at = new Date(retryAt);
  return [el("div", {}, at > new Date() ? `Next attempt at ${at.toLocaleTimeString()}` : "Another attempt is pending")];
}

/** @param {Recording} r */
function row(r) {
  const state = el("td", { className: "text reason" },
    el("span", { className: "badge " + (grades[r.state] ?? "") }, r.paused ? "paused" : r.state.replace("_", " ")), " " + (r.reason ?? ""), ...work(r),
    ...renderLosses(r.losses ?? []));
  const retry = r.retryable ? [button("Retry", () => change("POST", `/${r.id}/retry`, {}))] : [];
  const file = r.files.length ? `${r.files[0].name} (${size(r.files[0].size)})` : "";
  const name = Object.assign(cell(r.title || r.room, "text"), { title: r.room });
  const tr = el("tr", {}, name, cell(new Date(r.created).toLocaleString(), "state"), state,
    cell(r.seconds ? formatLength(r.seconds) : "", "state"), cell(file, "text"), el("td", { className: "actions" }, ...retry, ...actions(r)));
  tr.dataset.id = r.id; // show replaces only rows that differ
  return tr;
}

/** Refreshes the list of recordings. */
export async function recorder() {
  if (document.hidden || !open()) return;
  /** @type {{enabled: boolean, total: number, recordings: Recording[]}} */
  let all;
  try {
    all = await (await call("GET", `recorder?limit=${pageSize}`)).json();
  } catch {
    return; // the header reports a lost connection
  }
  input("recorder-off").hidden = all.enabled;
  input("recorder-start").hidden = !all.enabled;
  input("recorder-more").hidden = all.total <= pageSize;
  show("recorder-list", ["Room", "Started", "State", "Length", "File", ""], all.recordings.map(row));
}

input("recorder-start").onsubmit = (e) => {
  e.preventDefault();
  const content = input("recorder-content").value;
  change("POST", "", { room: input("recorder-room").value, ...content === "audio" ? { audio_only: true } : { layout: content } });
};
