// Applies a moderator's action to many participants, and reports those that it has not reached.

import { button } from "./elements.js";
import { hideBanner, showBanner } from "./notices.js";
import { findTarget, referTo } from "./people.js";
import { text } from "./texts.js";

/** @typedef {{id: string, name?: string, person?: string}} Target */

const MAX_PENDING = 500; // requests. They share a write to the store, but the user's next request waits behind them.
const MAX_NAMES = 5; // more participants are only counted

/**
 * Sends one request for each target. A refusal does not stop the others, but a lost connection does.
 * @param {Target[]} targets
 * @param {(id: string) => unknown} request
 * @returns {Promise<{missed: Target[], reason: string}>} missed omits the participants who have left
 */
export async function requestForEach(targets, request) {
  const missed = new Set(targets), queue = targets.values();
  let reason = "";
  const sendQueued = async () => {
    for (const target of queue) {
      try {
        await request(target.id);
        missed.delete(target);
      } catch (e) {
        const { code, message } = /** @type {import("./wire.js").Trouble} */ (e);
        if (code === "unreachable") return; // no reason, because the report outlasts the reconnection
        if (code === "not found") missed.delete(target);
        else reason = message;
      }
    }
  };
  await Promise.all(Array.from({ length: MAX_PENDING }, sendQueued));
  return { missed: [...missed], reason };
}

/** @param {Target[]} targets */
function listNames(targets) {
  const names = targets.slice(0, MAX_NAMES).map((t) => t.name || text("people.noName")).join(", ");
  return targets.length > MAX_NAMES ? text("people.andMore", { names, count: targets.length - MAX_NAMES }) : names;
}

export class ActionForAll {
  #session;
  #name;
  #request;
  /** @type {Set<string>} the targets of the running calls, which a second press skips */
  #pending = new Set();

  /**
   * @param {import("./types.js").Session} session
   * @param {"admitAll" | "muteAll"} name
   * @param {(client: import("./types.js").Client, id: string) => unknown} request
   */
  constructor(session, name, request) {
    this.#session = session;
    this.#name = name;
    this.#request = request;
  }

  /** @param {Target[]} targets */
  async run(targets) {
    const client = this.#session.client(), pending = this.#pending, added = targets.filter(({ id }) => !pending.has(id));
    if (!client || added.length === 0) return;
    hideBanner(this.#name);
    for (const { id } of added) pending.add(id);
    const { missed, reason } = await requestForEach(added, (id) => this.#request(client, id));
    for (const { id } of added) pending.delete(id);
    if (missed.length === 0 || pending !== this.#pending) return;
    const refs = missed.map((target) => referTo(this.#session, target)), retry = () => this.run(refs.map((ref) => ({ ...ref, id: findTarget(this.#session, ref) })));
    const message = text("moderate.unconfirmed", { action: text(`moderate.${this.#name}`), names: listNames(missed) });
    showBanner(this.#name, `${message} ${reason}`,
      button(text("moderate.retry"), retry, "primary"), button(text("meeting.dismiss"), () => hideBanner(this.#name)));
  }

  /** Ends the reports, because the user has left the meeting. */
  leave() {
    this.#pending = new Set();
    hideBanner(this.#name);
  }
}
