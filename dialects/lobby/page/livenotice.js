// Shows that the meeting is streamed publicly and whether the user is included, and asks for the user's consent.

import { button, byId, keepFocus } from "./elements.js";
import { hideBanner, showBanner, showStatus } from "./notices.js";
import { text } from "./texts.js";

/** @typedef {import("./signalling.js").Live} Live */

export class LiveNotice {
  #session;
  #answer;
  /** @type {Live | undefined} */
  #live;
  #recorded = false;
  #group = "";
  #shown = ""; // the state that the banner has last reported

  /**
   * @param {import("./types.js").Session} session
   * @param {(yes: boolean) => void} answer sends the user's choice
   */
  constructor(session, answer) {
    this.#session = session;
    this.#answer = answer;
    byId("live-badge").onclick = () => this.#showBanner();
  }

  /** @param {Partial<import("./signalling.js").Room>} room */
  update({ live, recording = false, group = "" }) {
    if (this.#live && !live) this.#reportEnd();
    [this.#live, this.#recorded, this.#group] = [live, recording, group];
    this.#draw();
  }

  /** Hides the state until the next join, which reports it again. */
  reset() {
    this.#live = undefined;
    this.#draw();
  }

  /** A move to another room starts like the end of the stream. The rest of it precedes the response to a ping. */
  async #reportEnd() {
    const group = this.#group, client = this.#session.client();
    await client?.ping?.();
    if (!this.#live && group === this.#group && client === this.#session.client()) showStatus(text("live.ended"));
  }

  #draw() {
    const live = this.#live, state = live ? [live.id, live.included, live.asks, this.#recorded].join() : "";
    keepFocus(() => { if (byId("live-badge").hidden !== !live) byId("live-badge").hidden = !live; });
    byId("live-label").textContent = text(live?.included ? "live.badge" : "live.badgeExcluded");
    byId("live-badge").classList.toggle("excluded", !live?.included);
    if (!live) hideBanner("live");
    else if (state !== this.#shown) this.#showBanner();
    this.#shown = state;
  }

  /** A brief notice could wait behind others until the user has already appeared. */
  #showBanner() {
    if (!this.#live) return;
    const { included, asks } = this.#live;
    const message = [text(asks ? "live.ask" : included ? "live.included" : "live.excluded"), this.#recorded ? text("live.alsoRecording") : ""].join(" ").trim();
    const choice = (/** @type {boolean} */ yes) => button(text(yes ? "live.yes" : "live.no"), () => this.#answer(yes));
    const actions = asks ? [choice(false), choice(true)] : [choice(!included), button(text("meeting.dismiss"), () => hideBanner("live"))];
    showBanner("live", message, ...actions);
  }
}
