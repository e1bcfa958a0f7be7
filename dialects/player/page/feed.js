// Feeds a video element from the live playlist, and keeps it near the live edge.

import { findMediaType, parsePlaylist } from "./playlist.js";
import { decodeText, request } from "./request.js";

/** @typedef {import("./playlist.js").Segment} Segment */

const PLAYLIST = "live.m3u8";
const PLAYLIST_TIMEOUT = 4000, SEGMENT_TIMEOUT = 12000; // ms

// A lag is the distance from the live edge, in seconds. It must cover a segment of 2 s, and the time for which a
// proxy caches the playlist. The meeting is about another second ahead.
const START_LAG = 3.5, TARGET_LAG = 4.5, HURRY_LAG = 5, MAX_LAG = 6;
const SEEK_REST = 5; // seconds; a device that seeks slowly is late again afterwards, and would never play
const HURRY_RATE = 1.08;
const START_SEGMENTS = 2, MAX_PENDING_SEGMENTS = 3, EDGE_SAMPLES = 8;
const BACK_BUFFER = 20; // seconds

/** @type {typeof MediaSource | undefined} iOS 16 has neither on a phone */
const Source = globalThis.MediaSource ?? /** @type {any} */ (globalThis).ManagedMediaSource;

const now = () => performance.now() / 1000;

/**
 * @param {EventTarget} target
 * @param {string[]} types
 */
function nextEvent(target, ...types) {
  return new Promise((resolve) => {
    const settle = () => {
      for (const type of types) target.removeEventListener(type, settle);
      resolve(undefined);
    };
    for (const type of types) target.addEventListener(type, settle);
  });
}

/** @param {HTMLVideoElement} video */
const bufferedEnd = ({ buffered }) => (buffered.length ? buffered.end(buffered.length - 1) : 0);

/** @param {HTMLVideoElement} video */
function detach(video) {
  video.removeAttribute("src");
  video.load();
}

/** Plays through Media Source Extensions. Each timeline gets a new MediaSource. */
export class SourceFeed {
  #video;
  #base;
  #onstart;
  /** @type {SourceBuffer | undefined} */
  #buffer;
  /** @type {Segment | undefined} the last one that was appended */
  #last;
  /** @type {number[]} for recent segments, the media time of the end minus the time of the arrival */
  #arrivals = [];
  #seekedAt = 0;

  /**
   * @param {HTMLVideoElement} video
   * @param {string} base the URL of the playlist's directory
   * @param {() => void} onstart called when a new source is ready to play
   */
  constructor(video, base, onstart) {
    this.#video = video;
    this.#base = base;
    this.#onstart = onstart;
  }

  /** Loads the new segments. A failure is retried by the next call. */
  async update() {
    if (this.#video.error) this.stop();
    if (this.#last && this.#video.paused) return;
    const { body } = await request(this.#base + PLAYLIST, PLAYLIST_TIMEOUT);
    const { segments, ended } = parsePlaylist(body ? decodeText(body) : "");
    try {
      await this.#load(segments, ended);
      this.#followEdge();
    } catch { // the browser has refused a segment, or has closed the source
      this.stop();
    }
  }

  stop() {
    this.#buffer = this.#last = undefined;
    detach(this.#video);
  }

  /**
   * @param {Segment[]} segments
   * @param {boolean} ended
   */
  async #load(segments, ended) {
    const last = this.#last, newest = segments.filter((s) => s.timeline === segments.at(-1)?.timeline);
    const pending = segments.filter((s) => s.timeline === last?.timeline && s.sequence > last.sequence);
    if (last?.timeline === newest[0]?.timeline || pending.length) {
      for (const segment of pending.slice(-MAX_PENDING_SEGMENTS)) if (!await this.#append(segment)) break;
      return;
    }
    const isPlaying = last && bufferedEnd(this.#video) - this.#video.currentTime > 0.5 && this.#video.readyState > 2;
    if (!ended && !isPlaying && newest.length >= START_SEGMENTS) await this.#start(newest.slice(-START_SEGMENTS));
  }

  /** @param {Segment[]} segments */
  async #start(segments) {
    const [init, ...media] = await Promise.all([segments[0].init, ...segments.map((s) => s.uri)].map((uri) => this.#fetch(uri)));
    if (!Source || !init || media.includes(undefined)) return;
    const video = this.#video, source = new Source(), url = URL.createObjectURL(source);
    video.src = url;
    await nextEvent(source, "sourceopen");
    URL.revokeObjectURL(url);
    source.duration = Infinity;
    this.#buffer = source.addSourceBuffer(findMediaType(init));
    for (const data of [init, ...media]) await this.#change((buffer) => buffer.appendBuffer(/** @type {ArrayBuffer} */ (data)));
    this.#last = segments.at(-1);
    this.#arrivals = [bufferedEnd(video) - now()];
    video.currentTime = Math.max(video.buffered.start(0), bufferedEnd(video) - START_LAG);
    this.#onstart();
  }

  /** @param {string} uri */
  async #fetch(uri) { return (await request(this.#base + uri, SEGMENT_TIMEOUT)).body; }

  /** @param {Segment} segment */
  async #append(segment) {
    const data = await this.#fetch(segment.uri), video = this.#video;
    if (!data) return false;
    await this.#change((buffer) => buffer.appendBuffer(data));
    this.#last = segment;
    this.#arrivals = [...this.#arrivals, bufferedEnd(video) - now()].slice(-EDGE_SAMPLES);
    if (video.currentTime - video.buffered.start(0) > 2 * BACK_BUFFER) await this.#change((buffer) => buffer.remove(0, video.currentTime - BACK_BUFFER));
    return true;
  }

  /** @param {(buffer: SourceBuffer) => void} operation */
  async #change(operation) {
    const buffer = this.#buffer;
    if (!buffer) throw new Error("the feed has stopped");
    operation(buffer);
    await nextEvent(buffer, "updateend", "abort");
  }

  /** The earliest arrival shows the live edge best, because a proxy or the network has delayed the others. */
  #followEdge() {
    const video = this.#video, { buffered, currentTime } = video;
    if (!this.#last || !buffered.length) return;
    const end = bufferedEnd(video), start = buffered.start(buffered.length - 1), edge = Math.max(...this.#arrivals) + now();
    const lag = edge - currentTime, target = Math.max(start, Math.min(edge - TARGET_LAG, end - 2));
    if (video.seeking) this.#seekedAt = now();
    const isBeforeGap = currentTime < start && video.readyState < 3 && !video.seeking;
    const isLate = lag > MAX_LAG && target > currentTime + 1 && now() - this.#seekedAt > SEEK_REST;
    if (isBeforeGap || isLate || currentTime > end + 1) [video.currentTime, this.#seekedAt] = [target, now()];
    const limit = video.playbackRate > 1 ? TARGET_LAG : HURRY_LAG;
    const rate = lag > limit && end - currentTime > 1.5 ? HURRY_RATE : 1;
    if (video.playbackRate !== rate) video.playbackRate = rate;
  }
}

/** Leaves the playlist to a browser that plays HLS itself. */
class NativeFeed {
  #video;
  #url;
  #onstart;
  #position = 0;
  #movedAt = 0;

  /**
   * @param {HTMLVideoElement} video
   * @param {string} base
   * @param {() => void} onstart
   */
  constructor(video, base, onstart) {
    this.#video = video;
    this.#url = base + PLAYLIST;
    this.#onstart = onstart;
  }

  /** Loads the playlist again after a failure, a stall or a pause, because the browser would stay behind. */
  async update() {
    const video = this.#video, isLoaded = video.hasAttribute("src") && !video.error && !video.ended;
    if (isLoaded && video.paused) return;
    const isBehind = now() - this.#movedAt > MAX_LAG;
    if (video.currentTime !== this.#position) [this.#position, this.#movedAt] = [video.currentTime, now()];
    if (isLoaded && !isBehind) return;
    const { body } = await request(this.#url, PLAYLIST_TIMEOUT), { segments, ended } = parsePlaylist(body ? decodeText(body) : "");
    if (ended || segments.length < START_SEGMENTS) return;
    video.src = this.#url;
    this.#movedAt = now() + SEGMENT_TIMEOUT / 1000;
    this.#onstart();
  }

  stop() { detach(this.#video); }
}

/**
 * Returns the feed that the browser supports, if any.
 * @param {HTMLVideoElement} video
 * @param {string} base
 * @param {() => void} onstart
 */
export function createFeed(video, base, onstart) {
  if (Source?.isTypeSupported('video/mp4; codecs="avc1.42c01f,mp4a.40.2"')) return new SourceFeed(video, base, onstart);
  return video.canPlayType("application/vnd.apple.mpegurl") ? new NativeFeed(video, base, onstart) : undefined;
}
