// The user's camera and microphone: opening, muting and replacing them, also while a client sends them.

import { applyBlur, isBlurred } from "./blur.js";
import { loadPreferences, storePreferences } from "./preferences.js";
import { text } from "./texts.js";

/** @typedef {import("./types.js").Kind} Kind */

/** @type {Kind[]} */
export const kinds = ["audio", "video"];

/** Some browsers are built without WebRTC, and others can disable it. */
export const hasWebRTC = "RTCPeerConnection" in globalThis;

const STORAGE = "dragoman-devices";
const PROMPT_DELAY = 2000; // ms after which an unanswered request counts as a permission prompt
const SETTLE_TIME = 1000; // ms between a change of the page's visibility and its effect on the devices

/**
 * @param {Kind} kind
 * @param {unknown} error of getUserMedia
 */
function describeFailure(kind, error) {
  if (!navigator.mediaDevices) return text("device.insecure");
  const name = error instanceof Error ? error.name : "";
  if (name === "NotAllowedError" || name === "SecurityError") return text(`device.blocked.${kind}`);
  return text(name === "NotFoundError" ? `device.missing.${kind}` : `device.busy.${kind}`);
}

export class LocalMedia {
  /** The tracks to send. Clients hold this object, so it is changed in place. */
  stream = new MediaStream();
  /** Whether each device is muted or not open. */
  muted = { audio: true, video: true };
  /** The device ID that the user has chosen for audio, video and speaker; "on" for blur; and for unblurred, a camera that may lack it. */
  chosen = loadPreferences(STORAGE);
  /** Why a device could not be opened. */
  problems = { audio: "", video: "" };
  /** Whether the browser seems to be showing a permission prompt. */
  prompting = false;
  /** Called after every change. */
  onchange = () => {};
  /** @type {(label: string) => void} called when a plugged or unplugged device has caused a switch */
  onswitch = () => {};

  #client;
  #maxHeight;
  #work = Promise.resolve();
  #withheld = false;
  /** @type {string | undefined} the facingMode after the camera was flipped */
  #facing;
  /** @type {WeakSet<MediaStreamTrack>} tracks that the system has muted in the background */
  #suspended = new WeakSet();
  #refusedCamera = ""; // it was turned off because it cannot blur

  /**
   * @param {() => import("./types.js").Client | null} client
   * @param {number} maxHeight of the video; 0 lets the client choose
   */
  constructor(client, maxHeight) {
    this.#client = client;
    this.#maxHeight = maxHeight;
    document.addEventListener("visibilitychange", () => setTimeout(() => document.hidden || this.#restore(), SETTLE_TIME));
  }

  /** @param {Kind} kind */
  track(kind) { return this.stream.getTracks().find((t) => t.kind === kind); }

  /** @param {Kind} kind */
  liveTrack(kind) { return this.#isLive(kind) ? this.track(kind) : undefined; }

  /**
   * Opens the wanted devices and closes the others, before joining. A device that fails stays muted.
   * @param {Record<Kind, boolean>} wanted
   */
  open(wanted) {
    for (const kind of kinds) { // immediately, because a permission prompt may block the queue
      this.muted[kind] = !wanted[kind];
      if (!wanted[kind] || !this.#isLive(kind)) this.#remove(kind);
      this.applyMute(kind);
    }
    this.onchange();
    return this.#enqueue(async () => {
      const isMissing = (/** @type {Kind} */ kind) => !this.muted[kind] && !this.track(kind);
      // One request shows one permission prompt. Separate requests then find out which device has failed.
      const both = kinds.every(isMissing) ? await this.#request(kinds, true).catch(() => null) : null;
      for (const track of both?.getTracks() ?? []) await this.#install(track);
      for (const kind of kinds) if (isMissing(kind)) await this.#acquire(kind);
    });
  }

  close() { return this.open({ audio: false, video: false }); }

  /**
   * Mutes a device immediately, or opens it if necessary and unmutes it.
   * @param {Kind} kind
   * @param {boolean} on
   * @param {number} [atLeast] ms for which later changes are delayed
   */
  setMuted(kind, on, atLeast = 0) {
    this.muted[kind] = on;
    if (on || this.prompting) this.applyMute(kind);
    this.#releaseCamera(); // immediately, because a permission prompt may block the queue
    this.onchange();
    return this.#enqueue(async () => {
      if (!this.muted[kind] && !this.#isLive(kind)) await this.#acquire(kind);
      this.applyMute(kind);
      this.#releaseCamera();
      if (atLeast) await new Promise((resolve) => { setTimeout(resolve, atLeast); });
    });
  }

  /** Stops a muted camera, which turns its light off. In most dialects, audio packets must keep the publication alive meanwhile. */
  #releaseCamera() {
    const can = this.#client()?.can;
    if (this.muted.video && (can?.idleUplink || can?.releaseCamera && this.#isLive("audio"))) this.track("video")?.stop();
  }

  /** @param {boolean} on mutes the tracks without changing the user's choice, while the page does not know which meeting would receive them */
  withhold(on) {
    if (on === this.#withheld) return;
    this.#withheld = on;
    for (const kind of kinds) this.applyMute(kind);
  }

  /**
   * Passes the mute state to the track and the client.
   * @param {Kind} kind
   */
  applyMute(kind) {
    const track = this.track(kind);
    if (!track) return;
    track.enabled = !this.muted[kind] && !this.#withheld;
    this.#client()?.mute(kind, !track.enabled);
  }

  /**
   * Stores the user's choice, and switches to it if the device is open.
   * @param {Kind | "speaker"} kind
   * @param {string} deviceId
   */
  choose(kind, deviceId) {
    this.chosen[kind] = deviceId;
    if (kind === "video") this.#facing = undefined;
    storePreferences(STORAGE, { [kind]: deviceId });
    return this.#enqueue(async () => {
      if (kind !== "speaker" && this.#isLive(kind)) await this.#acquire(kind);
    });
  }

  /** The side of a phone on which the open camera is: "user" or "environment". Most other cameras have none. */
  get facing() { return this.liveTrack("video")?.getSettings().facingMode; }

  flipCamera() {
    return this.#enqueue(async () => {
      if (!this.facing) return;
      this.#facing = this.facing === "environment" ? "user" : "environment";
      this.chosen.video = undefined;
      await this.#acquire("video");
    });
  }

  /** @param {boolean} on */
  setBlur(on) {
    this.chosen.blur = on ? "on" : undefined;
    storePreferences(STORAGE, { blur: this.chosen.blur });
    return this.#enqueue(async () => {
      const track = this.track("video");
      if (track) await applyBlur(track, on);
    });
  }

  /** Reopens the devices that a phone has taken away in the background. */
  #restore() {
    return this.#enqueue(async () => {
      for (const kind of kinds) {
        const track = this.track(kind);
        if (track?.muted && this.#suspended.has(track)) track.stop();
        if (track?.readyState === "ended" && !this.muted[kind]) await this.#acquire(kind);
      }
    });
  }

  /**
   * Switches to a chosen device that has been plugged in, and away from one that has been unplugged.
   * @param {MediaDeviceInfo[]} devices
   */
  follow(devices) {
    return this.#enqueue(async () => {
      for (const kind of kinds.filter((k) => this.#isLive(k) || this.track(k) && !this.muted[k])) { // an unplugged track has ended
        const ids = devices.filter((d) => d.kind === kind + "input").map((d) => d.deviceId);
        const current = this.track(kind)?.getSettings().deviceId ?? "", chosen = this.chosen[kind];
        if (chosen && ids.includes(chosen) ? current !== chosen : !ids.includes(current)) await this.#switchAutomatically(kind);
      }
    });
  }

  /** @param {Kind} kind */
  async #switchAutomatically(kind) {
    if (await this.#acquire(kind)) this.onswitch(this.track(kind)?.label ?? "");
  }

  /**
   * Runs changes one at a time, because a permission prompt can stay open for long.
   * @param {() => Promise<void>} change
   */
  #enqueue(change) {
    const done = this.#work.then(change).finally(() => this.onchange());
    this.#work = done.catch(() => {}); // the caller receives the error
    return done;
  }

  /** @param {Kind} kind */
  #isLive(kind) { return this.track(kind)?.readyState === "live"; }

  /** @param {Kind} kind */
  #remove(kind) {
    const track = this.track(kind);
    track?.stop();
    if (track) this.stream.removeTrack(track);
  }

  /**
   * @param {Kind[]} wanted
   * @param {boolean} useChosen otherwise the browser selects the devices
   */
  async #request(wanted, useChosen) {
    const height = this.#maxHeight;
    const size = height
      ? { width: { max: height * 4 / 3 }, height: { max: height }, frameRate: { max: 15 } }
      : { width: { ideal: 640 }, height: { ideal: 360 }, frameRate: { max: 30 } };
    // A client may have raised the resolution for simulcast.
    const video = { ...size, ...this.track("video")?.getConstraints(), facingMode: this.#facing, backgroundBlur: undefined };
    const base = { audio: { echoCancellation: true }, video };
    const timer = setTimeout(() => {
      this.prompting = true;
      this.onchange();
    }, PROMPT_DELAY);
    try {
      return await navigator.mediaDevices.getUserMedia(Object.fromEntries(wanted.map((kind) => {
        const exact = useChosen && this.chosen[kind];
        return [kind, { ...base[kind], deviceId: exact ? { exact } : undefined }];
      })));
    } finally {
      clearTimeout(timer);
      this.prompting = false;
    }
  }

  /**
   * Opens the chosen device or else the default one, and reports whether that has worked.
   * @param {Kind} kind
   */
  async #acquire(kind) {
    this.track(kind)?.stop(); // phones cannot open two cameras
    this.onchange(); // the level meters release their copies
    let stream;
    try {
      stream = await this.#request([kind], true).catch((error) => {
        if (!this.chosen[kind] || error.name === "NotAllowedError") throw error;
        return this.#request([kind], false);
      });
    } catch (error) {
      this.problems[kind] = describeFailure(kind, error);
      if (!document.hidden || !this.track(kind)) this.muted[kind] = true; // otherwise restore tries again
      this.applyMute(kind);
      return false;
    }
    await this.#install(stream.getTracks().filter((t) => t.kind === kind)[0]);
    return this.#isLive(kind);
  }

  /**
   * Applies the chosen blur to a new camera, and reports whether the camera may be sent. One that cannot blur is turned
   * off. Turning it on again accepts that, until the user returns to a camera that can.
   * @param {MediaStreamTrack} track
   */
  async #blurCamera(track) {
    await applyBlur(track, true).catch(() => {}); // isBlurred detects the failure
    const { deviceId, facingMode } = track.getSettings(), camera = `${deviceId} ${facingMode}`;
    const accepted = camera === this.chosen.unblurred || camera === this.#refusedCamera && !this.muted.video;
    if (isBlurred(track) || accepted) {
      this.#refusedCamera = "";
      this.chosen.unblurred = isBlurred(track) ? undefined : camera;
      storePreferences(STORAGE, { unblurred: this.chosen.unblurred });
      return true;
    }
    this.#refusedCamera = camera;
    this.problems.video = text("device.cannotBlur");
    this.muted.video = true;
    this.applyMute("video");
    return false;
  }

  /** @param {MediaStreamTrack} track */
  async #install(track) {
    if (track.kind === "video" && this.chosen.blur && !await this.#blurCamera(track)) return track.stop();
    const kind = /** @type {Kind} */ (track.kind), old = this.track(kind), client = this.#client();
    if (!old && this.muted[kind]) return track.stop(); // it was switched off during the permission prompt
    this.#remove(kind);
    this.problems[kind] = "";
    track.enabled = !this.muted[kind] && !this.#withheld;
    track.addEventListener("ended", () => this.#enqueue(async () => {
      if (this.track(kind) === track) await this.#switchAutomatically(kind);
    }));
    // A mute in the foreground is the user's, by the browser's own switch.
    const noteSuspension = () => document.hidden && this.#suspended.add(track);
    track.addEventListener("mute", () => noteSuspension() || setTimeout(noteSuspension, SETTLE_TIME));
    track.addEventListener("unmute", () => this.#suspended.delete(track));
    this.stream.addTrack(track);
    if (!client) return;
    const senders = client.connections().flatMap(({ pc }) => pc.getSenders()).filter((s) => old && s.track === old);
    await Promise.allSettled(senders.map((s) => s.replaceTrack(track))); // a connection may close meanwhile
    if (!old) await client.republish();
    client.trackReplaced?.();
    this.#releaseCamera(); // it may have been switched off while it was opening
  }
}
