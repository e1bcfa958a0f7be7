// Loads a recording with the key in the URL's fragment, waits until it is ready, and plays it.

import { byID, createElement } from "./dom.js";
import { showStatus, startPage } from "./page.js";
import { formatDate, formatPosition, formatSize, locale, text } from "./texts.js";
import { showTimeline } from "./timeline.js";

/**
 * @typedef {import("./texts.js").TextKey} TextKey
 * @typedef {{name: string, type: string, size: number}} MediaFile
 * @typedef {object} Recording
 * @property {string} title
 * @property {string} state
 * @property {string} created
 * @property {string} expires
 * @property {number} seconds
 * @property {number} [progress] of the composition, from 0 to 1
 * @property {boolean} [retrying] a better file may follow
 * @property {MediaFile} [file]
 * @property {import("./timeline.js").Item[]} timeline
 */

const retryDelay = 3000; // milliseconds
const headers = { Authorization: `Bearer ${/key=([\w-]+)/.exec(location.hash)?.[1] ?? "none"}` };

/** @type {Record<number, TextKey | undefined>} */
const refusals = { 403: "invalid", 404: "deleted" };

/**
 * Explains a failed request, and repeats it unless the failure is final.
 * @param {Response | undefined} response
 * @param {() => void} retry
 */
function handleFailure(response, retry) {
  const refusal = refusals[response?.status ?? 0];
  showStatus(text(refusal ?? "unavailable"));
  if (!refusal) {
    setTimeout(retry, retryDelay);
    return;
  }
  for (const id of ["player", "download", "download-captions", "expiry"]) byID(id).hidden = true;
}

/**
 * Continues at the same position after an outage. A media element does not report why a request has failed.
 * @param {HTMLMediaElement} media
 * @param {string} status the message while it plays
 */
function recoverFromErrors(media, status) {
  let position = 0, playing = false, failedAt = -1;
  const probe = (/** @type {HeadersInit} */ headers) => fetch("media", { method: "HEAD", headers }).catch(() => undefined);
  const recover = async () => {
    const response = await probe(headers);
    if (!response?.ok) {
      failedAt = -1;
      handleFailure(response, recover);
    } else if (failedAt === position) {
      showStatus(text((await probe({}))?.status === 403 ? "cookies" : "unplayable"));
    } else {
      failedAt = position;
      media.autoplay = playing;
      media.load();
    }
  };
  media.ontimeupdate = media.onseeking = () => {
    if (media.readyState && !media.error) [position, playing] = [media.currentTime, !media.paused];
  };
  media.onloadedmetadata = () => {
    if (position) media.currentTime = position;
    showStatus(status);
  };
  media.onerror = recover;
}

/**
 * @param {Recording} recording
 * @param {MediaFile} file
 */
function showPlayer(recording, file) {
  const media = createElement(file.type.startsWith("audio/") ? "audio" : "video", {
    id: "media", src: "media", controls: true, preload: "metadata", playsInline: true, ariaLabel: text("recording"),
  });
  if (recording.timeline.some((item) => item.kind === "caption")) {
    media.append(createElement("track", { kind: "captions", src: "captions.vtt", label: text("caption"), default: true }));
    Object.assign(byID("download-captions"), { hidden: false, download: file.name.replace(/\.\w+$/, "") + ".vtt" });
  }
  Object.assign(byID("download"), { hidden: false, textContent: text("download", { size: formatSize(file.size) }) });
  const status = recording.retrying ? text("preliminary") : recording.state === "failed" ? text("incomplete") : "";
  showStatus(status);
  recoverFromErrors(media, status);
  showTimeline(media, recording.timeline, recording.seconds);
  byID("details").append(` · ${formatPosition(recording.seconds)}`);
  byID("screen").prepend(media);
  byID("player").hidden = false;
}

/**
 * Reloads the page when the server has replaced a preliminary file.
 * @param {MediaFile} file
 */
function awaitReplacement(file) {
  setInterval(async () => {
    const response = await fetch("media", { method: "HEAD", headers }).catch(() => undefined);
    if (response?.ok && Number(response.headers.get("Content-Length") ?? file.size) !== file.size) location.reload();
  }, 5 * retryDelay);
}

async function load() {
  const response = await fetch("recording.json", { headers }).catch(() => undefined);
  /** @type {Recording | undefined} */
  const recording = response?.ok ? await response.json().catch(() => undefined) : undefined;
  if (!recording) {
    handleFailure(response, load);
    return;
  }
  document.title = `${recording.title} – ${text("recording")}`;
  byID("title").textContent = recording.title;
  byID("details").textContent = formatDate(recording.created);
  byID("expiry").textContent = text("expiry", { time: formatDate(recording.expires) });
  if (recording.file) {
    showPlayer(recording, recording.file);
    if (recording.retrying) awaitReplacement(recording.file);
  } else if (!recording.retrying && (recording.state === "failed" || recording.state === "aborted")) {
    showStatus(text(recording.state));
  } else {
    const progress = recording.progress ? " " + text("progress", { percent: recording.progress.toLocaleString(locale, { style: "percent" }) }) : "";
    showStatus(["starting", "active"].includes(recording.state) ? text("running") : text("preparing") + progress);
    setTimeout(load, retryDelay);
  }
}

startPage("recording");
load();
