// Shows a moderator the hands that are raised in the meeting's other rooms.

import { playChime } from "./chime.js";
import { button, byId } from "./elements.js";
import { notify } from "./notices.js";
import { text } from "./texts.js";
import { QUESTION } from "./toastqueue.js";
import { hideToast } from "./toasts.js";

export class DistantHands {
  #session;
  /** @type {string[]} the keys of all raised hands */
  #known = [];
  /** @type {string[]} those in the notice */
  #shown = [];

  /** @param {import("./types.js").Session} session */
  constructor(session) { this.#session = session; }

  /** Marks the rooms' badge, and reports the room of a new hand. The panel lists all hands. */
  update() {
    const client = this.#session.client(), raised = client?.can.breakouts && client.handsElsewhere?.() || [];
    const fresh = raised.find((m) => !this.#known.includes(keyOf(m)));
    this.#known = raised.map(keyOf);
    byId("group").classList.toggle("due", raised.length > 0);
    if (fresh) this.#notify(raised.filter((m) => m.group === fresh.group));
    else if (!this.#shown.some((key) => this.#known.includes(key))) hideToast("hands");
  }

  hide() {
    this.#known = [];
    hideToast("hands");
  }

  /** @param {import("./signalling.js").Member[]} members of one room */
  #notify(members) {
    const [{ group }] = members, name = this.#session.client()?.room?.groups?.find((g) => g.id === group)?.name ?? text("breakout.main");
    const names = members.length > 3 ? text("people.many", { count: members.length }) : members.map((m) => m.name || text("people.noName")).join(", ");
    const visit = button(text("breakout.visit", { name }), () => this.#session.run((c) => c.visit(group ?? null)), "primary");
    this.#shown = members.map(keyOf);
    playChime();
    notify("hands", `${name}: ${text("people.raised", { names })}`, { symbol: "hand", rank: QUESTION, actions: [visit] });
  }
}

/** @param {import("./signalling.js").Member} member */
const keyOf = ({ id, hand }) => `${id} ${hand}`;
