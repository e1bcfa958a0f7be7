// Shows that the meeting is being recorded, and asks for the user's consent.

import { button, byId, keepFocus, setPressed } from "./elements.js";
import { hideBanner, showBanner, showStatus } from "./notices.js";
import { text } from "./texts.js";

const SHUTDOWN_TIME = 5000; // ms; a server that shuts down stops its recordings before it disconnects

export class Consent {
  #session;
  #running = false;
  #stopped = 0; // when the last recording stopped, in ms since the epoch
  #interrupted = false; // the connection was lost during a recording
  #optIn = true; // the room records only participants who consent
  /** @type {boolean | undefined} */
  #answer;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("recording").onclick = () => this.#showBanner();
  }

  /**
   * Applies the server's state. The user may have answered in another tab, or before a reload.
   * @param {string} rule the room's: "ask" or "notice"
   * @param {"yes" | "no"} [answer]
   */
  update(rule, answer) {
    const shown = this.#describe();
    this.#optIn = rule === "ask";
    if (answer) this.#answer = answer === "yes";
    else if (this.#answer) this.#answer = undefined;
    else this.#repeatObjection();
    if (this.#running && shown !== this.#describe()) this.#showBanner();
  }

  /** @param {boolean} on whether a recording has started or stopped */
  setRunning(on) {
    if (this.#running && !on) {
      this.#stopped = Date.now();
      showStatus(text("recording.ended"));
    }
    this.#running = false;
    this.show(on);
  }

  /**
   * Shows the state after a join or a change.
   * @param {boolean} running
   */
  show(running) {
    const continues = this.#running || this.#interrupted;
    this.#setBadge(running);
    this.#repeatObjection();
    if (running && (!continues || this.#answer === undefined)) this.#showBanner();
    else if (!running && continues) showBanner("recording", text("recording.interrupted"), button(text("meeting.dismiss"), () => hideBanner("recording")));
    else hideBanner("recording");
    this.#interrupted = false;
  }

  /** Hides the state until the next join. */
  interrupt() {
    this.#interrupted ||= this.#running || Date.now() - this.#stopped < SHUTDOWN_TIME;
    this.#setBadge(false);
    hideBanner("recording");
  }

  leave() {
    this.#answer = undefined;
    this.#interrupted = this.#running = false;
    this.show(false);
  }

  /** @param {boolean} running */
  #setBadge(running) {
    this.#running = running;
    keepFocus(() => { byId("recording").hidden = !running; });
    setPressed("record", running);
  }

  /** A server without a store loses the objection in a restart. */
  #repeatObjection() {
    if (this.#answer === false && this.#running) this.#session.run((c) => c.consent(false));
  }

  /** @param {boolean} yes */
  #give(yes) {
    this.#answer = yes;
    this.#session.run(async (c) => {
      await c.consent(yes);
      hideBanner("recording");
      showStatus(text(yes ? "recording.included" : "recording.excluded"));
    });
  }

  #describe() {
    if (this.#answer === undefined && this.#optIn) return text("recording.ask");
    return text(this.#answer === false ? "recording.excluded" : "recording.included");
  }

  #showBanner() {
    showBanner("recording", this.#describe(),
      button(text("recording.yes"), () => this.#give(true)), button(text("recording.no"), () => this.#give(false)));
  }
}
