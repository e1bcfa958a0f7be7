// Shows that the meeting is being recorded, and asks for the user's consent.

import { button, byId, keepFocus, setPressed } from "./elements.js";
import { hideBanner, showBanner, showStatus } from "./notices.js";
import { text } from "./texts.js";

export class Consent {
  #session;
  #running = false;
  #optIn = true; // the room records only participants who consent
  /** @type {boolean | undefined} */
  #answer;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("recording").onclick = () => this.#showBanner();
  }

  /** @param {string} rule the room's: "ask" or "notice" */
  setRule(rule) {
    const changed = this.#optIn !== (rule === "ask");
    this.#optIn = rule === "ask";
    if (changed && this.#running && this.#answer === undefined) this.#showBanner();
  }

  /** @param {boolean} on whether a recording has started or stopped */
  setRunning(on) {
    if (this.#running && !on) showStatus(text("recording.ended"));
    this.show(on);
  }

  /**
   * Shows the state after a join or a change. As on the server, consent applies to one recording, and an objection
   * lasts. The objection is sent again, because a reconnect may have lost it.
   * @param {boolean} running
   */
  show(running) {
    this.#running = running;
    if (this.#answer) this.#answer = undefined;
    keepFocus(() => { byId("recording").hidden = !running; });
    setPressed("record", running);
    if (this.#answer === false && running) this.#session.run((c) => c.consent(false));
    if (running) this.#showBanner();
    else hideBanner("recording");
  }

  leave() {
    this.#answer = undefined;
    this.show(false);
  }

  /** @param {boolean} yes */
  #give(yes) {
    this.#answer = yes;
    this.#session.run((c) => c.consent(yes));
    hideBanner("recording");
    showStatus(text(yes ? "recording.included" : "recording.excluded"));
  }

  #showBanner() {
    const included = this.#answer ?? !this.#optIn, unanswered = this.#answer === undefined && this.#optIn;
    const state = included ? "recording.included" : "recording.excluded";
    showBanner("recording", text(unanswered ? "recording.ask" : state),
      button(text("recording.yes"), () => this.#give(true)), button(text("recording.no"), () => this.#give(false)));
  }
}
