// The watch page: exchanges the key in the URL's fragment for the shared path, follows its status, and plays its stream.

import { byID } from "./dom.js";
import { createFeed } from "./feed.js";
import { showStatus, startPage } from "./page.js";
import { decodeText, request, sleep } from "./request.js";
import { text } from "./texts.js";

/** @typedef {"connecting" | "waiting" | "live" | "ended" | "invalid" | "unsupported"} State */

const STATUS_INTERVAL = 2000, FEED_INTERVAL = 700, TIMEOUT = 6000; // ms
const STALL_TIME = 2500; // ms without a new frame, after which the stream counts as interrupted

const video = /** @type {HTMLVideoElement} */ (byID("media"));

/** @type {State} */
let state = "connecting";
let isOffline = false; // the last request for the status has failed
let hasSource = false; // since the stream has started
let wasPlaying = false; // when the tab was last hidden
let movedAt = 0; // when the video last advanced
/** @type {"" | "play" | "unmute"} the action that the browser's autoplay rules leave to the user */
let blocked = "";

const isFinal = () => state === "invalid" || state === "unsupported";
const isAdvancing = () => hasSource && performance.now() - movedAt < STALL_TIME;

/** @returns {Exclude<State, "live"> | "playing" | "starting" | "interrupted" | "offline"} */
function findDisplayedState() {
  if (isFinal()) return /** @type {"invalid" | "unsupported"} */ (state);
  if (isAdvancing() || hasSource && state === "live" && video.paused && !video.error && video.readyState > 0) return "playing";
  if (isOffline) return "offline";
  if (state !== "live") return state;
  return hasSource ? "interrupted" : "starting";
}

function draw() {
  const shown = findDisplayedState();
  document.body.dataset.state = shown;
  showStatus(shown === "playing" ? "" : text(`watch.${shown}`));
  video.hidden = !hasSource || isFinal();
  byID("live").hidden = shown !== "playing";
  byID("resume").hidden = !blocked || shown !== "playing";
  if (blocked) byID("resume").textContent = text(`watch.${blocked}`);
}

/** Plays with audio if the browser allows it, and otherwise muted. */
async function play() {
  const isRefused = () => video.play().then(() => false, (error) => error.name === "NotAllowedError");
  hasSource = true;
  movedAt = performance.now();
  draw();
  if (!await isRefused()) return;
  video.muted = true;
  if (await isRefused()) {
    video.muted = false;
    blocked = "play";
  } else {
    blocked = "unmute";
  }
  draw();
}

/**
 * Returns a document, or undefined after a failure.
 * @param {string} url
 * @param {HeadersInit} [headers]
 */
async function requestJSON(url, headers) {
  const { status, body } = await request(url, TIMEOUT, headers);
  if (status === 403) state = "invalid";
  try {
    return body && JSON.parse(decodeText(body));
  } catch { // a captive portal has answered
    return undefined;
  }
}

/** Spreads the viewers' requests. */
const pause = (/** @type {number} */ ms) => sleep(ms * (0.75 + Math.random() / 2));

/** @param {string} base */
async function followStatus(base) {
  while (!isFinal()) {
    /** @type {{state: State, title?: string} | undefined} */
    const status = await requestJSON(base + "status.json");
    isOffline = !status;
    if (status && !(state === "ended" && status.state === "waiting")) state = status.state;
    if (status?.title) {
      byID("title").textContent = status.title;
      document.title = `${status.title} – ${text("watch.title")}`;
    }
    draw();
    await pause(STATUS_INTERVAL);
  }
}

/** @param {NonNullable<ReturnType<typeof createFeed>>} feed */
async function followStream(feed) {
  while (!isFinal()) {
    if (state === "live" || isAdvancing()) { // the last seconds play after the end
      await feed.update();
    } else if (hasSource) {
      stop(feed);
    }
    await pause(FEED_INTERVAL);
  }
  stop(feed);
}

/** @param {{stop: () => void}} feed */
function stop(feed) {
  hasSource = false;
  feed.stop();
  if ("fullscreenElement" in document && document.fullscreenElement) document.exitFullscreen?.().catch(() => {}); // the message is outside the video
  draw();
}

async function start() {
  const headers = { Authorization: `Bearer ${/[a-z2-7]{32}/.exec(location.hash)?.[0] ?? "none"}` };
  let link = await requestJSON("link.json", headers);
  while (!link && !isFinal()) {
    isOffline = true;
    await pause(STATUS_INTERVAL);
    link = await requestJSON("link.json", headers);
  }
  if (!link) return;
  const base = link.path + "/", feed = createFeed(video, base, play);
  if (feed) await Promise.all([followStatus(base), followStream(feed)]);
  else state = "unsupported";
}

video.ontimeupdate = () => {
  if (!video.paused && !video.seeking && video.readyState > 2) movedAt = performance.now();
};
video.onplay = video.onvolumechange = () => {
  if (blocked === "play" ? !video.paused : !video.muted) blocked = "";
};
// A browser pauses the video of a tab that it freezes, and does not resume it.
document.addEventListener("visibilitychange", () => {
  if (document.hidden) wasPlaying = !video.paused;
  else if (wasPlaying && video.paused && hasSource) play();
});
byID("resume").onclick = () => {
  video.muted = false;
  video.play().catch(() => {}); // a new source has replaced this one, and plays by itself
  video.focus();
};
startPage("watch.title");
draw();
setInterval(draw, 500);
start().then(draw);
