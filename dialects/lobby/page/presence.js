// Announces joins, leaves and raised hands to screen readers, and shows raised hands briefly.

import { coalesce } from "./elements.js";
import { announce } from "./notices.js";
import { text } from "./texts.js";
import { CHATTER } from "./toastqueue.js";
import { showToast } from "./toasts.js";

const MAX_NAMES = 3; // more participants are only counted

/** @typedef {Map<string, {name: string, hand: boolean}>} Attendance */

/** @param {[string, {name: string}][]} list */
const listNames = (list) => (list.length > MAX_NAMES ? text("people.many", { count: list.length }) : list.map(([, p]) => p.name).join(", "));

/**
 * Returns the sentences that describe a change.
 * @param {Attendance} before
 * @param {Attendance} now
 */
export function describeChange(before, now) {
  /** @type {[import("./texts.js").TextKey, [string, {name: string}][]][]} */
  const changes = [
    ["people.joined", [...now].filter(([id]) => !before.has(id))],
    ["people.left", [...before].filter(([id]) => !now.has(id))],
    ["people.raised", [...now].filter(([id, p]) => p.hand && !before.get(id)?.hand)],
  ];
  return changes.filter(([, list]) => list.length > 0).map(([key, list]) => text(key, { names: listNames(list) }));
}

export class Presence {
  /** Announces the changes after a delay, which combines those of a burst into one sentence. */
  update = coalesce(() => this.#announceChanges(), 700);

  #people;
  /** @type {Attendance | null} */
  #known = null;

  /** @param {Map<string, import("./types.js").Person>} people */
  constructor(people) { this.#people = people; }

  /** Skips the next announcement, because the user has entered or left a room. */
  reset() { this.#known = null; }

  #announceChanges() {
    const others = [...this.#people.values()].filter((p) => !p.self && !p.screen);
    const now = new Map(others.map((p) => [p.id, { name: p.name, hand: p.hand > 0 }]));
    if (this.#known) describeChange(this.#known, now).forEach(announce);
    const raised = [...now].filter(([id, p]) => p.hand && this.#known && !this.#known.get(id)?.hand);
    if (raised.length > 0) showToast("hand", [text("people.raised", { names: listNames(raised) })], { symbol: "hand", rank: CHATTER, panel: "people" });
    this.#known = now;
  }
}
