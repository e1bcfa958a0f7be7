// The Captions button, the request for their agent, and the notice that an agent receives the audio.

import { CaptionView } from "./captionview.js";
import { button, byId, keepFocus, setPressed } from "./elements.js";
import { announce, notify, showStatus } from "./notices.js";
import { text } from "./texts.js";
import { hideToast, revealToast } from "./toasts.js";

/** @typedef {{offered: boolean, stopped: boolean, agents: {name: string, captions: boolean}[]}} CaptionState */

const RETRY_TIME = 15000; // ms between requests for a missing agent

/** @type {CaptionState} */
const NONE = { offered: false, stopped: false, agents: [] };

export class Captions {
  #session;
  #view = new CaptionView();
  #state = NONE;
  #on = false;
  #failed = false; // the last request for the agent
  #place = ""; // the room and the breakout room
  #retry = 0;

  /**
   * @param {import("./types.js").Session} session
   * @param {(on: boolean) => void} store saves the user's choice for a reload
   */
  constructor(session, store) {
    this.#session = session;
    byId("show-captions").onclick = () => {
      this.setOn(!this.#on);
      store(this.#on);
      if (!this.#state.stopped || session.client()?.can.kick) this.#requestAgent();
    };
    byId("agent-badge").onclick = () => {
      this.#showAgents(true);
      revealToast("agent");
    };
  }

  /** @param {boolean} on */
  setOn(on) {
    this.#on = on;
    this.#failed = false;
    clearInterval(this.#retry);
    if (on) this.#retry = window.setInterval(() => this.#state.stopped || this.#requestAgent(), RETRY_TIME);
    this.#draw();
  }

  /** Applies the state of the client's room. */
  update() {
    const room = this.#session.client()?.room, before = this.#describeAgents(), place = `${room?.id}/${room?.group}`;
    const stopped = room?.captions?.stopped && !this.#state.stopped, moved = place !== this.#place;
    if (this.#state.stopped && room?.captions?.stopped === false) showStatus("");
    this.#state = room?.captions ?? NONE;
    this.#place = place;
    if (stopped && !moved) showStatus(text("captions.stopped"));
    if (moved && !this.#state.stopped) this.#requestAgent();
    if (this.#describeAgents() !== before) this.#showAgents();
    this.#draw();
  }

  /** Hides everything while the user is outside the room. */
  reset() {
    this.#state = NONE;
    this.#place = "";
    this.#showAgents();
    this.setOn(false);
  }

  save() { return this.#view.save(); }

  /** @param {import("./captionlines.js").Caption[]} captions */
  restore(captions) { this.#view.restore(captions); }

  /** Deletes the text, which the next user of the page must not see. */
  leave() { this.#view.clear(); }

  /** @param {import("./captionlines.js").Caption} caption */
  add(caption) {
    this.#view.add(caption);
    if (this.#on && caption.final) announce(`${caption.name}: ${caption.text}`);
    this.#draw();
  }

  #hasAgent() { return this.#state.agents.some((a) => a.captions); }

  /** A failure is shown in the caption area. */
  async #requestAgent() {
    if (!this.#on || !this.#state.offered || this.#hasAgent()) return;
    this.#failed = !!await this.#session.client()?.startCaptions().then(() => false, () => true);
    this.#draw();
  }

  #describeAgents() {
    if (!this.#state.agents.length) return "";
    const names = this.#state.agents.map((a) => a.name).filter(Boolean).join(", ");
    return text(this.#hasAgent() ? "captions.running" : "captions.agent", { names: names && ` (${names})` });
  }

  #showAgents(requested = false) {
    const message = this.#describeAgents(), { client, run } = this.#session;
    keepFocus(() => { byId("agent-badge").hidden = !message; });
    if (!message) return hideToast("agent");
    const onlyCaptions = this.#state.agents.every((a) => a.captions);
    byId("agent-label").textContent = byId("agent-badge").title = text(onlyCaptions ? "captions.badge" : "captions.agentBadge");
    const stop = requested && !!client()?.can.kick && button(text(onlyCaptions ? "captions.stop" : "captions.stopAgents"), () => run((c) => c.stopAgents()));
    const isKnown = this.#on && onlyCaptions;
    if (requested || !isKnown) notify("agent", message, { symbol: "captions", actions: [stop] });
  }

  /** Returns the reason why no captions arrive, or "". */
  #describeSilence() {
    if (this.#state.stopped) return text("captions.stopped");
    if (this.#hasAgent() || !this.#state.offered) return this.#view.isEmpty ? text("captions.idle") : "";
    return text(this.#failed ? "captions.unavailable" : "captions.starting");
  }

  #draw() {
    // An application's agent or another server may send captions unannounced.
    const available = this.#on || !this.#view.isEmpty || this.#state.offered || this.#state.agents.length > 0, toggle = byId("show-captions");
    if (toggle.hidden === available) keepFocus(() => { toggle.hidden = !available; });
    setPressed("show-captions", this.#on);
    this.#view.show(this.#on, this.#describeSilence());
  }
}
