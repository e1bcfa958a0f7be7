// Shows a moderator the hands that are raised in the meeting's other rooms.

import { playChime } from "./chime.js";
import { button, byId, keepFocus } from "./elements.js";
import { notify } from "./notices.js";
import { openPanel } from "./tabs.js";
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
  constructor(session) {
    this.#session = session;
    byId("show-hands").onclick = () => {
      openPanel("people");
      byId("breakout-rooms").querySelector(".hand")?.scrollIntoView({ block: "center" });
    };
  }

  /** Names the rooms in a badge, and reports a new hand. The panel lists all hands. */
  update() {
    const client = this.#session.client(), raised = client?.can.breakouts && client.handsElsewhere?.() || [];
    const fresh = raised.find((m) => !this.#known.includes(keyOf(m)));
    this.#known = raised.map(keyOf);
    byId("hands-room").textContent = [...new Set(raised.map((m) => this.#nameOf(m.group)))].join(", ");
    keepFocus(() => { byId("show-hands").hidden = raised.length === 0; });
    if (fresh) this.#notify(raised.filter((m) => m.group === fresh.group));
    else if (!this.#shown.some((key) => this.#known.includes(key))) hideToast("hands");
  }

  hide() {
    this.#known = [];
    byId("show-hands").hidden = true;
    hideToast("hands");
  }

  /** @param {string} [group] */
  #nameOf(group) { return this.#session.client()?.room?.groups?.find((g) => g.id === group)?.name ?? text("breakout.main"); }

  /** @param {import("./signalling.js").Member[]} members of one room */
  #notify(members) {
    const [{ group }] = members, name = this.#nameOf(group);
    const names = members.length > 3 ? text("people.many", { count: members.length }) : members.map((m) => m.name || text("people.noName")).join(", ");
    const visit = button(text("breakout.visit", { name }), () => this.#session.run((c) => c.visit(group ?? null)), "primary");
    this.#shown = members.map(keyOf);
    playChime();
    notify("hands", `${name}: ${text("people.raised", { names })}`, { symbol: "hand", rank: QUESTION, actions: [visit] });
  }
}

/** @param {import("./signalling.js").Member} member */
const keyOf = ({ id, hand }) => `${id} ${hand}`;
