// The user's camera and microphone: opening, muting and replacing them, also while a client sends them.
//
// A device is sent only because the user has chosen it. From the join on, no camera replaces another by itself. A microphone
// gives way to the default only if it is absent. A device that has failed stays off until the user turns it on.

import { applyBlur, isBlurred } from "./blur.js";
import { DeviceList, deviceOf } from "./devicelist.js";
import { findCause, reviseProblem } from "./deviceproblems.js";
import { loadPreferences, storePreferences } from "./preferences.js";
import { text } from "./texts.js";

/** @typedef {import("./types.js").Kind} Kind */
/** @typedef {import("./devicelist.js").Device} Device */

/** @type {Kind[]} */
export const kinds = ["audio", "video"];

/** Some browsers are built without WebRTC, and others can disable it. */
export const hasWebRTC = "RTCPeerConnection" in globalThis;

const STORAGE = "dragoman-devices";
const PROMPT_DELAY = 2000; // ms after which an unanswered request counts as a permission prompt
const SETTLE_TIME = 1000; // ms until the browser's devices reflect a change of the page's visibility, or an unplugged cable

/** @param {number} duration in ms */
const pause = (duration) => new Promise((resolve) => { setTimeout(resolve, duration); });

export class LocalMedia {
  /** The tracks to send. Clients hold this object, so it is changed in place. */
  stream = new MediaStream();
  /** Whether each device is muted or not open. */
  muted = { audio: true, video: true };
  /**
   * The device ID that the user has chosen for audio, video and speaker, with its label as audioLabel or videoLabel; "on" for blur;
   * and for unblurred, a camera that may lack it.
   */
  chosen = loadPreferences(STORAGE);
  /** @type {Partial<Record<Kind, import("./deviceproblems.js").Problem>>} why a device is off although the user has turned it on */
  problems = {};
  /** Whether the browser seems to be showing a permission prompt. */
  prompting = false;
  /** Called after every change. */
  onchange = () => {};
  /** @type {(message: string) => void} called when the page has switched a device by itself, or has failed to */
  onnotice = () => {};

  #client;
  #maxHeight;
  #work = Promise.resolve();
  #withheld = false;
  #devices = new DeviceList();
  /** @type {Partial<Record<Kind, Device>>} the devices that were opened last, or the camera that was chosen since */
  #used = {};
  #joined = false; // also while the page waits for the server, without a client
  /** @type {ConstrainDOMString | undefined} the facingMode after the camera was flipped */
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

  /** The meeting's camera, which only the user can replace. Before the join there is none, because the preview shows each change. */
  get requiredCamera() { return this.#inMeeting && this.#used.video?.deviceId ? this.#used.video : undefined; }

  get #inMeeting() { return this.#joined || !!this.#client(); }

  /**
   * Returns the ID of the device that is open, or else of the one that the page would request.
   * @param {Kind} kind
   */
  findSelected(kind) {
    const track = this.liveTrack(kind);
    return track ? this.#devices.findOpen(kind, deviceOf(track))?.deviceId : this.#findWanted(kind);
  }

  /** @param {Kind} kind */
  #findRequired(kind) { return kind === "video" ? this.requiredCamera : undefined; }

  /** @param {Kind} kind */
  #findWanted(kind) { return this.#findRequired(kind)?.deviceId ?? this.chosen[kind]; }

  /**
   * Returns the listed device that the page would open.
   * @param {Kind} kind
   */
  #findAvailable(kind) {
    const first = this.#devices.findDefault(kind), mayFallBack = !this.#findRequired(kind) || !first?.deviceId;
    return this.#devices.find(kind, this.#findWanted(kind)) ?? (mayFallBack ? first : undefined);
  }

  /**
   * Opens the wanted devices and closes the others, before joining. A device that fails stays muted.
   * @param {Record<Kind, boolean>} wanted
   */
  open(wanted) {
    this.#joined = false;
    for (const kind of kinds) { // immediately, because a permission prompt may block the queue
      this.muted[kind] = !wanted[kind];
      if (!wanted[kind] || !this.#isLive(kind)) {
        this.#remove(kind);
        delete this.#used[kind];
      }
      this.applyMute(kind);
    }
    this.onchange();
    return this.#enqueue(async () => {
      const isMissing = (/** @type {Kind} */ kind) => !this.muted[kind] && !this.track(kind);
      // One request shows one permission prompt. Separate requests then find out which device has failed.
      const both = kinds.every(isMissing) ? await this.#request(kinds, (kind) => this.#findWanted(kind)).catch(() => null) : null;
      for (const track of both?.getTracks() ?? []) await this.#install(track);
      for (const kind of kinds) if (isMissing(kind)) await this.#acquire(kind);
    });
  }

  close() {
    this.open({ audio: false, video: false });
    return this.#enqueue(async () => { this.problems = {}; });
  }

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
      if (atLeast) await pause(atLeast);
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
    this.#joined = this.#inMeeting;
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
    const device = kind === "speaker" ? undefined : this.#devices.find(kind, deviceId);
    const choice = { [kind]: deviceId, [kind + "Label"]: device?.label };
    Object.assign(this.chosen, choice);
    storePreferences(STORAGE, choice);
    return this.#enqueue(async () => {
      if (kind === "speaker") return;
      if (kind === "video") this.#facing = undefined;
      this.#used[kind] = device ?? { deviceId, label: "" };
      if (this.#isLive(kind)) await this.#acquire(kind);
      else if (["busy", "unplugged", "cannotBlur", "ready"].includes(this.problems[kind]?.cause ?? "")) this.#offer(kind);
    });
  }

  /**
   * Ends the problem of a device that the user has allowed in the browser's settings. The device stays off.
   * @param {Kind} kind
   */
  notePermission(kind) {
    return this.#enqueue(async () => { if (this.problems[kind]?.cause === "blocked") this.#offer(kind); });
  }

  /** @param {Kind} kind */
  #offer(kind) { this.problems[kind] = { cause: "ready", name: this.#findAvailable(kind)?.label }; }

  /** The side of a phone on which the open camera is: "user" or "environment". Most other cameras have none. */
  get facing() { return this.liveTrack("video")?.getSettings().facingMode; }

  flipCamera() {
    return this.#enqueue(async () => {
      if (!this.facing) return;
      const side = this.#facing = this.facing === "environment" ? "user" : "environment";
      this.chosen.video = this.#used.video = undefined;
      await this.#acquire("video");
      if (!this.#used.video) this.#facing = { exact: side }; // otherwise the next attempt could open the previous camera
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

  /** @param {MediaDeviceInfo[]} devices */
  setDevices(devices) {
    this.#devices = new DeviceList(devices);
    // A remembered camera that is present in the meeting is the meeting's camera, even before it is turned on.
    if (this.#inMeeting) this.#used.video ??= this.#devices.find("video", this.chosen.video);
  }

  /**
   * Reacts to a device that was plugged in or unplugged, and to a new default of the system.
   * @param {MediaDeviceInfo[]} devices
   */
  follow(devices) {
    this.setDevices(devices);
    return this.#enqueue(async () => {
      for (const kind of kinds) {
        if (this.#isLive(kind) || this.track(kind) && !this.muted[kind]) await this.#followDevice(kind); // an unplugged track has ended
        const problem = this.problems[kind];
        if (problem) this.problems[kind] = reviseProblem(problem, this.#findAvailable(kind), this.#findRequired(kind));
      }
    });
  }

  /** @param {Kind} kind of a device that is open or turned on */
  async #followDevice(kind) {
    const used = this.#used[kind], current = used && this.#devices.findOpen(kind, used);
    if (!current) return this.#acquire(kind, () => this.#reopenWanted(kind));
    const wanted = this.#devices.find(kind, this.#findWanted(kind)) ?? this.#devices.find(kind, used.deviceId);
    if (!wanted || wanted === current) return;
    // A device that was merely plugged in must not silence the one that works.
    await this.#acquire(kind, () => this.#request([kind], () => wanted.deviceId).catch(async () => {
      const stream = await this.#request([kind], () => current.deviceId);
      this.#used[kind] = current;
      this.onnotice(text("device.notSwitched", { name: wanted.label, current: current.label }));
      return stream;
    }));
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
   * @param {(kind: Kind) => string | undefined} findID without an ID, the browser selects the device
   */
  async #request(wanted, findID) {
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
        const exact = findID(kind);
        return [kind, { ...base[kind], deviceId: exact ? { exact } : undefined }];
      })));
    } finally {
      clearTimeout(timer);
      this.prompting = false;
    }
  }

  /**
   * Requests the chosen device. The default replaces only one that is absent, and never the meeting's camera.
   * @param {Kind} kind
   */
  #requestWanted(kind) {
    const id = this.#findWanted(kind);
    return this.#request([kind], () => id).catch((error) => {
      if (!id || findCause(error) !== "missing" || this.#findRequired(kind)) throw error;
      return this.#request([kind], () => undefined);
    });
  }

  /**
   * Requests a device again after it was lost. An unplugged one can seem busy until the browser has noticed its absence.
   * @param {Kind} kind
   */
  #reopenWanted(kind) {
    return this.#requestWanted(kind).catch(async (error) => {
      if (findCause(error) !== "busy") throw error;
      await pause(SETTLE_TIME);
      return this.#requestWanted(kind);
    });
  }

  /**
   * Replaces a track. A device that fails is turned off.
   * @param {Kind} kind
   * @param {() => Promise<MediaStream>} request
   */
  async #acquire(kind, request = () => this.#requestWanted(kind)) {
    this.track(kind)?.stop(); // phones cannot open two cameras
    this.onchange(); // the level meters release their copies
    const stream = await request().catch((error) => this.#fail(kind, error));
    if (!stream) return;
    const track = stream.getTracks().filter((t) => t.kind === kind)[0];
    const remembered = this.#inMeeting && this.chosen[kind] && this.chosen[kind + "Label"]; // no preview has shown its substitute
    const expected = !this.#findRequired(kind) && (this.#used[kind]?.label ?? remembered);
    await this.#install(track);
    if (expected && expected !== track.label && this.#isLive(kind)) this.onnotice(text("device.switched", { name: track.label }));
  }

  /**
   * @param {Kind} kind
   * @param {unknown} error of getUserMedia
   */
  #fail(kind, error) {
    const required = this.#findRequired(kind), available = this.#findAvailable(kind);
    let cause = findCause(error);
    if (cause === "missing" && required) cause = "unplugged";
    else if (available && Object(error).name === "NotFoundError") cause = "system"; // Firefox lists a device that the system refuses
    this.problems[kind] = { cause, name: required?.label ?? this.#findName(kind) };
    const isSuspended = document.hidden && this.track(kind) && cause !== "missing" && cause !== "unplugged";
    if (!isSuspended) this.muted[kind] = true; // otherwise restore tries again
    this.applyMute(kind);
  }

  /** @param {Kind} kind of a device that could not be opened */
  #findName(kind) {
    if (kind === "video" && this.#facing) return ""; // the browser has selected it
    return this.#findAvailable(kind)?.label || this.chosen[kind] && this.chosen[kind + "Label"]; // Firefox names devices only after a success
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
    this.problems.video = { cause: "cannotBlur" };
    this.muted.video = true;
    this.applyMute("video");
    return false;
  }

  /** @param {MediaStreamTrack} track */
  async #install(track) {
    const kind = /** @type {Kind} */ (track.kind);
    this.#used[kind] = deviceOf(track);
    if (kind === "video" && this.chosen.blur && !await this.#blurCamera(track)) return track.stop();
    const old = this.track(kind), client = this.#client();
    if (!old && this.muted[kind]) return track.stop(); // it was switched off during the permission prompt
    this.#remove(kind);
    delete this.problems[kind];
    track.enabled = !this.muted[kind] && !this.#withheld;
    track.addEventListener("ended", () => this.#enqueue(async () => {
      if (this.track(kind) === track) await this.#acquire(kind, () => this.#reopenWanted(kind));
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
