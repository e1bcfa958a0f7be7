// What the meeting view repeats after a lost connection, and when.

const SLOW_ATTEMPT = 5000; // ms after which a failed join suggests an overloaded server
const SPREAD_PER_MEMBER = 10, MAX_SPREAD = 10000; // ms

/**
 * Returns the random pause in ms that is added after a failed join, so that the pages of a large meeting do not all
 * retry together. There is none while the server is unreachable, because this page may be the only one without a network.
 * @param {number} waited ms for which the server has held the join
 * @param {number} members those that the page knows
 * @param {number} [unlistedRooms] the breakout rooms whose members it does not know; each counts like the user's room
 */
export function spreadRetry(waited, members, unlistedRooms = 0) {
  const size = Math.max(members, (members + 1) * unlistedRooms);
  return waited < SLOW_ATTEMPT ? 0 : Math.random() * Math.min(size * SPREAD_PER_MEMBER, MAX_SPREAD);
}

/** A rename without a result. The page reconnects under its previous name, which undoes a rename that the room has applied. */
export class PendingName {
  #send;
  /** @type {{name: string, earlier: string[], resolve: () => void, reject: (error: unknown) => void} | undefined} */
  #pending;

  /** @param {(name: string) => Promise<unknown>} send */
  constructor(send) { this.#send = send; }

  /**
   * @param {string} name
   * @param {string} current
   * @returns {Promise<void>} settles with the result, on this connection or a later one
   */
  request(name, current) {
    const was = this.#pending;
    was?.resolve();
    return new Promise((resolve, reject) => {
      this.#pending = { name, earlier: was ? [...was.earlier, was.name, current] : [current], resolve, reject };
      this.repeat(current);
    });
  }

  /**
   * Sends the rename, unless the room has it or a moderator has given another name meanwhile.
   * @param {string} current the name in the room
   */
  async repeat(current) {
    const pending = this.#pending;
    if (!pending) return;
    try {
      if (pending.earlier.includes(current)) await this.#send(pending.name);
      pending.resolve();
    } catch (error) {
      if (/** @type {import("./wire.js").Trouble} */ (error).code === "unreachable") return;
      pending.reject(error);
    }
    if (this.#pending === pending) this.#pending = undefined;
  }
}
