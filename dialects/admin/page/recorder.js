// Recordings of audio and video.

import { act, actionButton, onSubmit } from "./actions.js";
import { get } from "./api.js";
import { el, size } from "./common.js";
import { formatLength, renderLosses } from "./losses.js";
import { inView, poll } from "./poll.js";
import { downloadFile, showSharing } from "./sharing.js";
import { labelOf } from "./site.js";
import { byId, cell, keyedRow, show } from "./table.js";
import { setVisible } from "./update.js";

/**
 * @typedef {object} Recording
 * @property {string} id
 * @property {string} room
 * @property {string} [title]
 * @property {string} [room_title]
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
const refresh = poll("recorder-problem", inView("media"), load);

/** @type {Record<string, string>} */
const grades = { active: "good", failed: "bad", limit_reached: "bad" };

/** @param {Recording} r */
const nameOf = (r) => r.room_title || r.title || r.room;

/**
 * @param {string} what
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
const change = (what, method, path, body) => act(what, method, "recorder" + path, body).then(refresh);

/** @param {Recording} r */
function actions(r) {
  const what = `the recording of ${nameOf(r)}`;
  if (r.state === "starting" || r.state === "active") return [actionButton("Stop", () => change(`Stop ${what}`, "POST", `/${r.id}/stop`, {}))];
  if (r.state === "ending") return [];
  const remove = actionButton("Delete", () => confirm(`Delete this recording of ${nameOf(r)}?`) && change(`Delete ${what}`, "DELETE", "/" + r.id), { danger: true });
  if (!r.files.length) return [remove];
  return [actionButton("Download", () => downloadFile(r.id, r.files[0].name)), actionButton("Share", () => showSharing(r.id, nameOf(r))), remove];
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
  const retry = r.retryable ? [actionButton("Retry", () => change(`Retry the recording of ${nameOf(r)}`, "POST", `/${r.id}/retry`, {}))] : [];
  const file = r.files.length ? `${r.files[0].name} (${size(r.files[0].size)})` : "";
  const name = Object.assign(cell(nameOf(r), "text"), { title: r.room });
  return keyedRow(r.id, name, cell(new Date(r.created).toLocaleString(), "state"), state,
    cell(r.seconds ? formatLength(r.seconds) : "", "state"), cell(file, "text"), el("td", { className: "actions" }, ...retry, ...actions(r)));
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {{enabled: boolean, total: number, recordings: Recording[]}} */
  const all = await get(`recorder?limit=${pageSize}`, signal);
  setVisible("recorder-off", !all.enabled);
  setVisible("recorder-start", all.enabled);
  setVisible("recorder-more", all.total > pageSize);
  show("recorder-list", ["Room", "Started", "State", "Length", "File", ""], all.recordings.map(row));
}

onSubmit("recorder-start", () => {
  const room = byId("recorder-room").value, content = byId("recorder-content").value;
  return change(`Record ${labelOf(room)}`, "POST", "", { room, unless_running: true, ...content === "audio" ? { audio_only: true } : { layout: content } });
});
