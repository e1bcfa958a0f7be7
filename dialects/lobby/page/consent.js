// Starts and stops a recording, shows that one is running, and asks for the user's consent.

import { button, byId, dialogById, keepFocus } from "./elements.js";
import { announce, hideBanner, showBanner, showStatus } from "./notices.js";
import { hideRecordingFailures } from "./servernotice.js";
import { text } from "./texts.js";
import { INFO, QUESTION } from "./toastqueue.js";
import { hideToast, showToast } from "./toasts.js";

const SHUTDOWN_TIME = 5000; // ms; a server that shuts down stops its recordings before it disconnects

function hideMessages() {
  hideBanner("recording");
  hideToast("recording");
}

export class Consent {
  /** Whether a recording has run during this visit. */
  recorded = false;

  #session;
  #running = false;
  #starting = false; // the user has pressed Record, and is not asked
  #stopped = 0; // when the last recording stopped, in ms since the epoch
  #group = ""; // the user's breakout room
  #interrupted = false; // the connection was lost during a recording
  #optIn = true; // the room records only participants who consent
  /** @type {import("./signalling.js").Live | undefined} the public stream, to which an answer applies too */
  #live;
  /** @type {boolean | undefined} */
  #answer;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("recording").onclick = () => this.#showDialog();
    byId("record").onclick = () => session.run((c) => (this.#running ? c.record(false) : this.#start(c)));
    byId("consent-yes").onclick = () => this.#give(true);
    byId("consent-no").onclick = () => this.#give(false);
    byId("consent").onclose = () => this.#keepAsking();
  }

  /**
   * Starts a recording, which is the user's consent.
   * @param {import("./types.js").Client} client
   */
  async #start(client) {
    if (this.#starting) return;
    this.#starting = true;
    try {
      await client.record(true);
      if (this.#live && !this.#live.included) return; // it would also be the consent to the stream
      await client.consent(true);
      this.#answer = true;
    } finally {
      this.#starting = false;
      if (this.#running && !this.#answer) this.#notify();
    }
  }

  /**
   * Applies the server's state. The user may have answered in another tab, or before a reload.
   * @param {string} rule the room's: "ask" or "notice"
   * @param {"yes" | "no"} [answer]
   * @param {import("./signalling.js").Live} [live]
   */
  update(rule, answer, live) {
    const shown = this.#describe();
    this.#live = live;
    this.#optIn = rule === "ask";
    if (answer) this.#answer = answer === "yes";
    else if (this.#answer || live?.agreed) this.#answer = undefined;
    else this.#repeatObjection();
    if (this.#running && shown !== this.#describe()) this.#notify();
  }

  /**
   * Reminds a user who returns to a recording of the earlier consent. The previous room's recording has not ended.
   * @param {string} group the user's breakout room, or "" for the main room
   */
  setGroup(group) {
    if (group === this.#group) return;
    this.#group = group;
    this.#stopped = 0;
    if (this.#running && this.#answer) this.#offerChange(QUESTION);
  }

  /** @param {boolean} on whether a recording has started or stopped */
  setRunning(on) {
    if (this.#running && !on) {
      this.#stopped = Date.now();
      this.#reportEnd();
    }
    if (on) hideRecordingFailures();
    this.#running = false;
    this.show(on);
  }

  /** A move to another room starts like the end of the recording. The rest of it precedes the response to a ping. */
  async #reportEnd() {
    const group = this.#group;
    await this.#session.client()?.ping?.();
    const hasEnded = this.recorded && !this.#running && !this.#interrupted;
    if (hasEnded && group === this.#group) showStatus(text("recording.ended"));
  }

  /**
   * Shows the state after a join or a change.
   * @param {boolean} running
   */
  show(running) {
    const continues = this.#running || this.#interrupted;
    this.#setBadge(running);
    this.#repeatObjection();
    if (running && (!continues || this.#answer === undefined)) this.#notify();
    else if (!running && continues) showBanner("recording", text("recording.interrupted"), button(text("meeting.dismiss"), () => hideBanner("recording")));
    else hideMessages();
    this.#interrupted = false;
  }

  /** Hides the state until the next join. */
  interrupt() {
    this.#interrupted ||= this.#running || Date.now() - this.#stopped < SHUTDOWN_TIME;
    this.#setBadge(false);
    hideMessages();
  }

  leave() {
    this.#group = "";
    this.#answer = this.#live = undefined;
    this.recorded = this.#interrupted = this.#running = false;
    this.show(false);
    hideRecordingFailures();
  }

  /** @param {boolean} running */
  #setBadge(running) {
    this.#running = running;
    keepFocus(() => { byId("recording").hidden = !running; });
    this.recorded ||= running;
    byId("record").classList.toggle("running", running);
    byId("record-label").textContent = byId("record").title = text(running ? "recording.stop" : "moderate.record");
    if (!running) dialogById("consent").close();
  }

  /** A server without a store loses the objection in a restart. */
  #repeatObjection() {
    if (this.#answer === false && (this.#running || this.#live)) this.#session.run((c) => c.consent(false));
  }

  /** @param {boolean} yes */
  #give(yes) {
    this.#answer = yes;
    this.#session.run(async (c) => {
      await c.consent(yes);
      hideMessages();
      showStatus(text(yes ? "recording.included" : "recording.excluded"));
    });
  }

  /** @param {boolean} yes the answer to the question of livenotice.js */
  answerStream(yes) {
    this.#answer = yes;
    this.#session.run((c) => c.consent(yes));
  }

  #describe() { return this.#live ? `${this.#describeRecording()} ${text("live.alsoStream")}` : this.#describeRecording(); }

  #describeRecording() {
    if (this.#answer === undefined && this.#optIn) return text("recording.ask");
    return text(this.#answer === false ? "recording.excluded" : "recording.included");
  }

  #notify() {
    if (this.#starting) return;
    if (this.#answer === undefined && this.#optIn) return this.#showDialog();
    dialogById("consent").close();
    hideBanner("recording");
    this.#offerChange(this.#answer === undefined ? QUESTION : INFO);
    announce(this.#describe());
  }

  /** @param {number} rank */
  #offerChange(rank) {
    const excluded = this.#answer === false;
    const change = button(text(excluded ? "recording.yes" : "recording.no"), () => this.#give(excluded));
    showToast("recording", [this.#describe()], { symbol: "record", rank, actions: [change] });
  }

  /** Escape closes the dialog without an answer. */
  #keepAsking() {
    const isUnanswered = this.#running && this.#optIn && this.#answer === undefined;
    if (!isUnanswered || dialogById("consent").open) return;
    showBanner("recording", this.#describe(), button(text("recording.no"), () => this.#give(false)), button(text("recording.yes"), () => this.#give(true)));
  }

  #showDialog() {
    hideMessages();
    byId("consent-text").textContent = this.#describe();
    if (dialogById("consent").open) return;
    dialogById("consent").showModal();
    byId("consent-title").focus(); // a user who is typing must not answer by accident
  }
}
