// Notifies a user who talks into a muted microphone.

import { button, byId } from "./elements.js";
import { LevelMeter } from "./level.js";
import { notify } from "./notices.js";
import { text } from "./texts.js";
import { FEEDBACK } from "./toastqueue.js";
import { hideToast } from "./toasts.js";

// Speech is loud in most samples of 1.5 s. A cough or a key is not.
const LOUD = 0.08, WINDOW = 15, MIN_LOUD = 9;
const PAUSE = 60000; // ms without speech before the hint is repeated, so that a conversation in the room shows it once

export class MutedHint {
  #meter = new LevelMeter((peak) => this.#addSample(peak));
  /** @type {boolean[]} */
  #recent = [];
  #spoke = -Infinity;

  /** @param {MediaStreamTrack | undefined} track the muted microphone, if the user may unmute it */
  watch(track) {
    this.#meter.measure(track);
    if (track) return;
    this.#recent = [];
    this.#spoke = -Infinity;
    hideToast("muted");
  }

  /** @param {number} peak */
  #addSample(peak) {
    this.#recent = [...this.#recent, peak > LOUD].slice(-WINDOW);
    if (this.#recent.filter(Boolean).length < MIN_LOUD) return;
    if (performance.now() - this.#spoke > PAUSE) {
      const unmute = button(text("sound.unmute"), () => byId("mute-audio").click(), "primary");
      notify("muted", text("sound.muted"), { symbol: "muted", rank: FEEDBACK, actions: [unmute] });
    }
    this.#spoke = performance.now();
  }
}
