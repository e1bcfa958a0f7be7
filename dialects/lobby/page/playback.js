// Plays the participants' audio, each at its own volume, and offers a button if the browser blocks that.

import { button, create } from "./elements.js";
import { hideBanner, showBanner } from "./notices.js";
import { personOf } from "./people.js";
import { text } from "./texts.js";

/** @typedef {import("./types.js").Person} Person */

export class Playback {
  #people;
  /** @type {Map<string, number>} from 0 to 1, by personOf; tiles are replaced when a client reconnects or reloads */
  #volumes = new Map();
  #blocked = false;
  #probe = create("audio", { volume: 0.5 }); // iOS keeps the volume at 1

  /** @param {Map<string, Person>} people */
  constructor(people) {
    this.#people = people;
    for (const event of ["click", "keydown"]) addEventListener(event, () => this.#blocked && this.resume());
    document.addEventListener("visibilitychange", () => document.hidden || this.resume());
  }

  /** @param {Person} p */
  async play(p) {
    this.#applyVolume(p);
    try {
      await p.sound.play();
      if (![...this.#people.values()].some(({ sound }) => sound.srcObject && sound.paused)) this.#setBlocked(false);
    } catch (error) {
      if (Object(error).name === "NotAllowedError") this.#setBlocked(true); // otherwise the stream was replaced
    }
  }

  /** Starts the elements that the browser has blocked, or has paused in the background. */
  resume() {
    for (const p of this.#people.values()) {
      if (p.sound.srcObject && p.sound.paused) this.play(p);
      if (p.video.srcObject && p.video.paused) p.video.play().catch(() => {}); // the stream was replaced
    }
  }

  /** @param {boolean} blocked */
  #setBlocked(blocked) {
    if (blocked === this.#blocked) return;
    this.#blocked = blocked;
    if (!blocked) return hideBanner("sound");
    showBanner("sound", text("sound.blocked"), button(text("sound.allow"), () => {
      this.#setBlocked(false);
      this.resume();
    }, "primary"));
  }

  /**
   * Returns a slider for a participant and its screens. If the browser ignores the volume, the slider only switches the audio off.
   * @param {Person} person
   */
  createSlider(person) {
    const id = personOf(person), step = this.#probe.volume === 1 ? "100" : "5";
    const slider = create("input", { id: "volume", type: "range", step, value: String(100 * (this.#volumes.get(id) ?? 1)) });
    slider.oninput = () => {
      this.#volumes.set(id, slider.valueAsNumber / 100);
      for (const p of this.#people.values()) this.#applyVolume(p);
    };
    return create("label", {}, create("span", {}, text("sound.volume")), slider);
  }

  /** @param {Person} p */
  #applyVolume({ id, sound }) {
    const [owner] = id.split("#"), volume = this.#volumes.get(personOf(this.#people.get(owner) ?? { id: owner })) ?? 1;
    sound.volume = volume;
    sound.muted = volume === 0;
  }
}
