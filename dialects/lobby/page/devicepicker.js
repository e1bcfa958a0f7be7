// The menus for microphone, camera and speaker, and the microphone's level meter. They are part of the join form,
// and of a dialog during the meeting.

import { canBlur, isBlurred } from "./blur.js";
import { testSpeaker, useSpeaker } from "./chime.js";
import { byId, create, dialogById, inputById } from "./elements.js";
import { LevelMeter } from "./level.js";
import { showStatus } from "./notices.js";
import { text } from "./texts.js";

const DEVICE_KINDS = /** @type {const} */ ([["audio", "audioinput"], ["video", "videoinput"], ["speaker", "audiooutput"]]);
const PERMISSIONS = /** @type {const} */ ([["audio", "microphone"], ["video", "camera"]]);

/** @param {string} kind */
const menuOf = (kind) => /** @type {HTMLSelectElement} */ (byId("device-" + kind));

export class DevicePicker {
  /** @type {(deviceId: string) => void} called with the speaker to use; an empty ID is the default one */
  onspeaker = () => {};

  #media;
  #meter = new LevelMeter((peak) => byId("level").setAttribute("value", String(Math.sqrt(peak))));

  /** @param {import("./localmedia.js").LocalMedia} media */
  constructor(media) {
    this.#media = media;
    for (const [kind] of DEVICE_KINDS) menuOf(kind).onchange = () => (kind === "speaker" ? this.#chooseSpeaker() : media.choose(kind, menuOf(kind).value));
    navigator.mediaDevices?.addEventListener("devicechange", async () => media.follow(await navigator.mediaDevices.enumerateDevices()));
    for (const [kind, name] of PERMISSIONS) {
      navigator.permissions?.query({ name }).then((permission) => {
        permission.onchange = () => permission.state !== "denied" && media.notePermission(kind);
      }, () => {}); // older browsers reject these names
    }
    const report = (/** @type {Error} */ e) => showStatus(e.message);
    byId("test-speaker").onclick = () => testSpeaker().catch(report);
    byId("blur").onchange = () => media.setBlur(inputById("blur").checked).catch(report);
    byId("flip").onclick = () => media.flipCamera().catch(report);
    byId("settings").onclick = () => {
      byId("settings-devices").append(byId("device-problem"), byId("devices"));
      dialogById("settings-dialog").showModal();
      this.update();
    };
    dialogById("settings-dialog").onclose = () => {
      if (dialogById("settings-dialog").open) return; // the event comes with the next frame, which can be after a reopening
      byId("join-devices").append(byId("device-problem"), byId("devices"));
      this.update();
    };
  }

  /** Tries the selected speaker first. If it fails, the audio stays on the previous one, which the menu then names again. */
  async #chooseSpeaker() {
    const menu = menuOf("speaker"), { value, text: name } = menu.selectedOptions[0];
    try {
      await new Audio().setSinkId(value);
    } catch {
      await this.update();
      showStatus(text("device.notSwitched", { name, current: menu.selectedOptions[0].text }));
      return;
    }
    await this.#media.choose("speaker", value);
  }

  /** Lists the current devices. Browsers name them only after the user has allowed one. */
  async update() {
    const microphone = byId("devices").offsetParent ? this.#media.liveTrack("audio") : undefined;
    this.#meter.measure(microphone);
    byId("level").hidden = !microphone;
    const all = await navigator.mediaDevices?.enumerateDevices() ?? [];
    this.#media.setDevices(all);
    for (const [kind, deviceKind] of DEVICE_KINDS) {
      const supported = kind !== "speaker" || "setSinkId" in HTMLMediaElement.prototype;
      this.#fillMenu(kind, all.filter((d) => supported && d.kind === deviceKind && d.deviceId && d.label));
    }
    useSpeaker(menuOf("speaker").value);
    this.onspeaker(menuOf("speaker").value);
    const camera = this.#media.liveTrack("video");
    if (!camera && !this.#media.muted.video) return; // it is being replaced, and a hidden button would lose the focus
    byId("blur-row").hidden = !canBlur(camera);
    inputById("blur").checked = isBlurred(camera);
    byId("flip").hidden = !this.#media.facing || menuOf("video").length < 2;
  }

  /**
   * @param {import("./types.js").Kind | "speaker"} kind
   * @param {MediaDeviceInfo[]} devices
   */
  #fillMenu(kind, devices) {
    const menu = menuOf(kind), entries = devices.map((d) => [d.deviceId, d.label]);
    if (kind === "speaker" && !devices.some((d) => d.deviceId === "default")) entries.unshift(["", text("device.default")]);
    // The menu keeps an unplugged camera. Otherwise it would name another one, which the user then could not select.
    const required = kind === "video" && devices.length > 0 && this.#media.requiredCamera;
    if (required && !this.#media.liveTrack(kind) && !devices.some((d) => d.deviceId === required.deviceId)) {
      entries.push([required.deviceId, text("device.absent", { name: required.label })]);
    }
    if (JSON.stringify(entries) !== JSON.stringify([...menu.options].map((o) => [o.value, o.textContent]))) { // an open menu would close
      menu.replaceChildren(...entries.map(([value, label]) => create("option", { value }, label)));
    }
    const current = kind === "speaker" ? this.#media.chosen.speaker : this.#media.findSelected(kind);
    menu.selectedIndex = Math.max(0, entries.findIndex(([id]) => id === current));
    byId(`device-${kind}-row`).hidden = devices.length === 0;
  }
}
