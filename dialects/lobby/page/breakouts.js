// Breakout rooms: the banner that moves a participant, and the dialog that opens and lists the rooms.

import { button, byId, create, dialogById, inputById } from "./elements.js";
import { hideBanner, showBanner, showStatus } from "./notices.js";
import { formatTime, text } from "./texts.js";

/**
 * The open rooms. A null room is the main room.
 * @typedef {{rooms: {id: string, name: string}[], current: string | null, assignment?: string | null, expires: string | null}} BreakoutState
 */

const MOVE_DELAY = 10; // seconds in which a participant can finish a sentence

export class Breakouts {
  #session;
  /** @type {BreakoutState | null} */
  #state = null;
  #timer = 0;
  /** @type {Map<string, HTMLSelectElement>} the planned room of each participant */
  #plan = new Map();

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("breakouts").onclick = () => this.#showDialog();
    byId("breakout-count").oninput = () => this.#distribute();
    byId("breakout-form").onsubmit = () => this.#open();
    byId("breakout-close").onclick = () => {
      dialogById("breakout").close();
      session.run((c) => c.closeBreakouts());
    };
  }

  /** @param {BreakoutState | null} state null if no rooms are open */
  show(state) {
    if (this.#state && !state) showStatus(text("breakout.closed"));
    if (this.#state || state) dialogById("breakout").close();
    this.reset();
    this.#state = state;
    if (!state) return;
    const { current, assignment, expires } = state;
    if (assignment !== undefined && assignment !== current) {
      this.#timer = window.setTimeout(() => this.#visit(assignment), MOVE_DELAY * 1000);
      showBanner("breakout", text("breakout.assigned", { name: this.#nameOf(assignment), seconds: MOVE_DELAY }),
        button(text("breakout.goNow"), () => this.#visit(assignment), "primary"));
      return;
    }
    const where = current ? text("breakout.inside", { name: this.#nameOf(current) }) : text("breakout.areOpen");
    showBanner("breakout", expires ? `${where} ${text("breakout.until", { time: formatTime(new Date(expires)) })}` : where,
      current !== null && button(text("breakout.return"), () => this.#visit(null)),
      button(text(current ? "breakout.others" : "breakout.title"), () => this.#showDialog()));
  }

  reset() {
    clearTimeout(this.#timer);
    this.#state = null;
    hideBanner("breakout");
  }

  /** @param {string | null} id */
  #nameOf(id) { return this.#state?.rooms.find((r) => r.id === id)?.name ?? text("breakout.main"); }

  /** @param {string | null} id */
  #visit(id) {
    clearTimeout(this.#timer);
    dialogById("breakout").close();
    this.#session.run((c) => c.visit(id));
  }

  #showDialog() {
    const state = this.#state;
    byId("breakout-form").hidden = !!state;
    byId("breakout-list").hidden = !state;
    byId("breakout-close").hidden = !this.#session.client()?.can.breakouts;
    byId("breakout-rooms").replaceChildren(...(state?.rooms ?? []).filter((r) => r.id !== state?.current)
      .map((r) => button(text("breakout.visit", { name: r.name }), () => this.#visit(r.id))));
    if (!state) this.#distribute();
    dialogById("breakout").showModal();
  }

  #roomNames() {
    const count = inputById("breakout-count");
    return Array.from({ length: count.validity.valid ? count.valueAsNumber : 0 }, (_, i) => text("breakout.room", { number: i + 1 }));
  }

  /** Proposes groups of equal size. The user stays in the main room. */
  #distribute() {
    const names = this.#roomNames(), others = [...this.#session.people.values()].filter((p) => !p.self && !p.screen);
    if (names.length === 0) return;
    this.#plan.clear();
    byId("breakout-plan").replaceChildren(...others.map((p, i) => {
      const select = create("select", {}, ...[text("breakout.main"), ...names].map((name) => create("option", {}, name)));
      select.selectedIndex = 1 + i % names.length;
      this.#plan.set(p.id, select);
      return create("label", {}, create("span", {}, p.name), select);
    }));
  }

  #open() {
    const present = [...this.#plan].filter(([id]) => this.#session.people.has(id));
    const rooms = this.#roomNames().map((name, i) => ({ name, assignments: present.filter(([, s]) => s.selectedIndex === i + 1).map(([id]) => id) }));
    this.#session.run((c) => c.openBreakouts(rooms, 60 * inputById("breakout-minutes").valueAsNumber));
  }
}
