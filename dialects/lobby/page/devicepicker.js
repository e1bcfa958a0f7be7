// The menus for microphone, camera and speaker, and the microphone's level meter. They are part of the join form,
// and of a dialog during the meeting.

import { byId, create, dialogById } from "./elements.js";
import { text } from "./texts.js";

const DEVICE_KINDS = /** @type {const} */ ([["audio", "audioinput"], ["video", "videoinput"], ["speaker", "audiooutput"]]);

/** @param {string} kind */
const menuOf = (kind) => /** @type {HTMLSelectElement} */ (byId("device-" + kind));

export class DevicePicker {
  /** @type {(deviceId: string) => void} called with the speaker to use; an empty ID is the default one */
  onspeaker = () => {};

  #media;
  /** @type {{track: MediaStreamTrack, context: AudioContext, timer: number} | null} */
  #meter = null;

  /** @param {import("./localmedia.js").LocalMedia} media */
  constructor(media) {
    this.#media = media;
    for (const [kind] of DEVICE_KINDS) menuOf(kind).onchange = () => media.choose(kind, menuOf(kind).value);
    navigator.mediaDevices?.addEventListener("devicechange", async () => media.follow(await navigator.mediaDevices.enumerateDevices()));
    byId("settings").onclick = () => {
      byId("settings-devices").append(byId("devices"));
      dialogById("settings-dialog").showModal();
      this.update();
    };
    dialogById("settings-dialog").onclose = () => {
      byId("join-devices").append(byId("devices"));
      this.update();
    };
  }

  /** Lists the current devices. Browsers name them only after the user has allowed one. */
  async update() {
    const all = await navigator.mediaDevices?.enumerateDevices() ?? [];
    for (const [kind, deviceKind] of DEVICE_KINDS) {
      const supported = kind !== "speaker" || "setSinkId" in HTMLMediaElement.prototype;
      this.#fillMenu(kind, all.filter((d) => supported && d.kind === deviceKind && d.deviceId && d.label));
    }
    this.onspeaker(menuOf("speaker").value);
    const microphone = this.#media.track("audio");
    this.#showLevel(byId("devices").offsetParent && microphone?.readyState === "live" ? microphone : undefined);
  }

  /**
   * @param {import("./types.js").Kind | "speaker"} kind
   * @param {MediaDeviceInfo[]} devices
   */
  #fillMenu(kind, devices) {
    const menu = menuOf(kind), entries = devices.map((d) => [d.deviceId, d.label]);
    if (kind === "speaker" && !devices.some((d) => d.deviceId === "default")) entries.unshift(["", text("device.default")]);
    if (JSON.stringify(entries) !== JSON.stringify([...menu.options].map((o) => [o.value, o.textContent]))) { // an open menu would close
      menu.replaceChildren(...entries.map(([value, label]) => create("option", { value }, label)));
    }
    const track = kind === "speaker" ? undefined : this.#media.track(kind);
    const current = track?.readyState === "live" ? track.getSettings().deviceId : this.#media.chosen[kind];
    menu.selectedIndex = Math.max(0, entries.findIndex(([id]) => id === current));
    byId(`device-${kind}-row`).hidden = devices.length === 0;
  }

  /** @param {MediaStreamTrack | undefined} track undefined stops the meter */
  #showLevel(track) {
    if (this.#meter?.track === track) return;
    clearInterval(this.#meter?.timer);
    this.#meter?.context.close();
    this.#meter = null;
    const level = /** @type {HTMLMeterElement} */ (byId("level"));
    level.hidden = !track;
    if (!track) return;
    const context = new AudioContext(), analyser = context.createAnalyser(), samples = new Float32Array(analyser.fftSize);
    context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    const timer = window.setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      level.value = Math.sqrt(samples.reduce((peak, s) => Math.max(peak, Math.abs(s)), 0));
    }, 100);
    this.#meter = { track, context, timer };
  }
}
