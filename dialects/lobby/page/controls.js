// The buttons for the user's own media and hand, and the camera preview of the join form.

import { DevicePicker } from "./devicepicker.js";
import { describeProblem, describeScreenFailure } from "./deviceproblems.js";
import { button, byId, inputById, isPressed, keepFocus, setPressed } from "./elements.js";
import { hasWebRTC, kinds } from "./localmedia.js";
import { MutedHint } from "./mutedhint.js";
import { hideBanner, notify, showBanner, showStatus } from "./notices.js";
import { text } from "./texts.js";
import { hideToast } from "./toasts.js";

const OWN_SCREEN = "own-screen"; // the ID of the tile
const DEVICE_WAIT = 5000; // ms

/** The audio of the system or of this tab would echo the meeting, and voice processing distorts music. */
const SCREEN_AUDIO = {
  audio: { echoCancellation: false, noiseSuppression: false, autoGainControl: false, restrictOwnAudio: true },
  systemAudio: "exclude", selfBrowserSurface: "exclude",
};

export class Controls {
  /** Called whenever the state of the devices is shown. */
  onmedia = () => {};

  #session;
  #media;
  #stage;
  #picker;
  #hint = new MutedHint();
  #problem = ""; // the device problem that is displayed
  #previewing = false;
  #silenced = false;

  /**
   * @param {import("./types.js").Session} session
   * @param {import("./localmedia.js").LocalMedia} media
   * @param {import("./types.js").Tiles} stage
   */
  constructor(session, media, stage) {
    this.#session = session;
    this.#media = media;
    this.#stage = stage;
    this.#picker = new DevicePicker(media);
    this.#picker.onspeaker = (id) => stage.useSpeaker(id);
    media.onchange = () => this.showMedia();
    media.onnotice = showStatus;
    for (const kind of kinds) {
      byId("mute-" + kind).onclick = () => this.#toggleDevice(kind);
      byId("with-" + kind).onchange = () => this.#applySwitch(kind);
    }
    byId("try").onclick = () => this.openDevices();
    byId("share").onclick = () => session.run((c) => this.#toggleScreen(c));
    byId("hand").onclick = () => session.run((c) => c.raiseHand(!isPressed("hand")));
  }

  /** @param {import("./types.js").Kind} kind */
  #toggleDevice(kind) {
    if (this.#session.client()?.blocked?.(kind)) showStatus(this.#describeBlock(kind));
    else this.#media.setMuted(kind, !this.#media.muted[kind]).catch((e) => showStatus(e.message));
  }

  /** @param {import("./types.js").Kind} kind */
  #describeBlock(kind) {
    const byRule = kind === "audio" && this.#session.client()?.room?.microphones?.own;
    return text(byRule ? "microphones.disabled" : `moderated.blocked.${kind}`);
  }

  /**
   * Applies a switch of the join form. In the waiting room, a client already has the tracks.
   * @param {import("./types.js").Kind} kind
   */
  #applySwitch(kind) {
    if (this.#session.client()) this.#media.setMuted(kind, !inputById("with-" + kind).checked).catch((e) => showStatus(e.message));
    else if (this.#previewing) this.openDevices();
  }

  /** Opens the devices that the join form selects. It does not wait for the answer to a permission prompt. */
  async openDevices() {
    const wanted = { audio: inputById("with-audio").checked, video: inputById("with-video").checked };
    this.#previewing = true;
    const opened = this.#media.open(wanted).catch((e) => showStatus(e.message));
    if (!this.#media.prompting) await Promise.race([opened, new Promise((resolve) => { setTimeout(resolve, DEVICE_WAIT); })]);
  }

  closeDevices() {
    this.#previewing = false;
    this.#media.close();
    hideBanner("screen");
  }

  /** Shows only the buttons that the dialect, the user's role and the browser offer. */
  showButtons() {
    const can = this.#session.client()?.can ?? {}, share = /** @type {HTMLButtonElement} */ (byId("share"));
    const isOffered = can.screen || this.#session.client()?.room?.screensLimited; // a press then explains the limit
    keepFocus(() => {
      share.hidden = share.disabled = !isOffered || !navigator.mediaDevices?.getDisplayMedia;
      share.ariaDisabled = String(!can.screen);
      byId("hand").hidden = !can.hand;
      byId("rename").hidden = !can.rename;
    });
    this.#showBlocked();
    this.#watchMicrophone();
  }

  /** Turns off the devices whose media the server drops. They stay off until the user turns them on. */
  #showBlocked() {
    const client = this.#session.client(), silenced = !!client?.blocked?.("audio");
    for (const kind of kinds) {
      const blocked = !!client?.blocked?.(kind);
      byId("mute-" + kind).ariaDisabled = String(blocked);
      if (blocked && !this.#media.muted[kind]) this.#media.setMuted(kind, true);
    }
    if (silenced === this.#silenced) return;
    this.#silenced = silenced;
    if (silenced) return notify("silenced", this.#describeBlock("audio"), { symbol: "muted" });
    hideToast("silenced");
    if (client) showStatus(text("moderated.maySpeak"));
  }

  /** Shows the state of the devices in the form, the buttons and the user's tile. */
  showMedia() {
    const media = this.#media, self = [...this.#session.people.values()].find((p) => p.self && !p.screen);
    const camera = media.track("video"), preview = /** @type {HTMLVideoElement} */ (byId("preview"));
    for (const kind of kinds) {
      setPressed("mute-" + kind, media.muted[kind]);
      if (this.#previewing) inputById("with-" + kind).checked = !media.muted[kind];
    }
    document.body.classList.toggle("rear-camera", media.facing === "environment");
    const shown = camera ? streamOf(camera) : null;
    if (preview.srcObject !== (self ? null : shown)) preview.srcObject = self ? null : shown;
    keepFocus(() => { byId("try").hidden = this.#previewing; }, () => byId("name"));
    byId("camera-off").hidden = !this.#previewing || !media.muted.video;
    if (self) {
      this.#stage.change({ id: self.id, audioMuted: media.muted.audio, videoMuted: media.muted.video });
      this.#stage.media(self.id, shown);
    }
    const prompts = media.prompting && kinds.some((kind) => !media.muted[kind] && !media.liveTrack(kind));
    const problem = prompts ? text("device.prompt") : [...new Set(kinds.map((kind) => describeProblem(kind, media.problems[kind])))].join(" ").trim();
    this.#showProblem(hasWebRTC ? problem : text("device.noWebRTC"));
    this.#watchMicrophone();
    this.#picker.update();
    this.onmedia();
  }

  #watchMicrophone() {
    const mayUnmute = !byId("meeting").hidden && this.#session.client()?.blocked?.("audio") === false;
    this.#hint.watch(mayUnmute && this.#media.muted.audio ? this.#media.liveTrack("audio") : undefined);
  }

  /** @param {string} problem */
  #showProblem(problem) {
    if (problem === this.#problem) return;
    this.#problem = byId("device-problem").textContent = problem;
    if (!problem) return hideBanner("device");
    const causes = kinds.map((kind) => this.#media.problems[kind]?.cause);
    const starts = kinds.filter((_, i) => causes[i] === "ready")
      .map((kind) => button(text(`device.start.${kind}`), () => this.#media.muted[kind] && this.#toggleDevice(kind), "primary"));
    const choose = (causes.includes("busy") || causes.includes("unplugged")) && button(text("device.title"), () => byId("settings").click());
    showBanner("device", problem, ...starts, choose, button(text("meeting.dismiss"), () => {
      this.#media.problems = {};
      this.showMedia();
      hideBanner("device");
    }));
  }

  /** @param {MediaStream | null} screen the screen that the user shares */
  showScreen(screen) {
    setPressed("share", !!screen);
    if (!screen) return this.#stage.remove(OWN_SCREEN);
    this.#stage.change({ id: OWN_SCREEN, name: text("tile.ownScreen"), self: true, screen: true });
    this.#stage.media(OWN_SCREEN, screen);
  }

  /** @param {import("./types.js").Client} client */
  #toggleScreen(client) {
    if (isPressed("share")) return client.unshare();
    return client.can.screen ? this.#pickScreen() : showStatus(text("screens.needsPermission"));
  }

  async #pickScreen() {
    if (!("getDisplayMedia" in navigator.mediaDevices)) return;
    hideBanner("screen");
    const audio = this.#session.client()?.can.screenAudio && SCREEN_AUDIO;
    const screen = await navigator.mediaDevices.getDisplayMedia({ video: { frameRate: { max: 15 } }, ...audio }).catch((e) => {
      const problem = describeScreenFailure(e);
      if (problem && this.#session.client()) showBanner("screen", problem, button(text("meeting.dismiss"), () => hideBanner("screen")));
    });
    if (!screen) return;
    try {
      const client = this.#session.client(); // the session may have ended while the dialog was open
      if (!client) throw new Error(text("media.cannotSend"));
      await client.share(screen);
      screen.getVideoTracks()[0].addEventListener("ended", () => client.unshare());
      this.showScreen(screen);
    } catch (e) {
      for (const track of screen.getTracks()) track.stop();
      throw e;
    }
  }
}

/** @type {WeakMap<MediaStreamTrack, MediaStream>} */
const streams = new WeakMap();

/**
 * Returns the same stream for the same track, so that a video element restarts only when the camera changes.
 * @param {MediaStreamTrack} track
 */
function streamOf(track) {
  const stream = streams.get(track) ?? new MediaStream([track]);
  streams.set(track, stream);
  return stream;
}
