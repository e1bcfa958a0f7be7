// The state with which a user returns to a room after a reload or in another tab. The server stores the rest under the key.

import { loadPreferences, storePreferences } from "./preferences.js";

const STORAGE = "dragoman-attendances";
const MAX_ROOMS = 20;
const LIFETIME = 24 * 3600e3; // ms after the last change

/**
 * @typedef {object} State
 * @property {string} key the secret by which the server recognizes the user
 * @property {number} changed in ms since the epoch
 * @property {boolean} [joined] the user has been inside, so an expired link may still admit
 * @property {string} [roomID] k3k's, which an expired invitation no longer reveals
 * @property {Record<import("./types.js").Kind, boolean>} [muted] absent after leaving
 */

/** @returns {[string, State][]} the current states by room, oldest first */
function loadStates() {
  try {
    /** @type {[string, State][]} */
    const all = JSON.parse(loadPreferences(STORAGE).rooms ?? "[]");
    return all.filter(([, state]) => Date.now() - state.changed < LIFETIME);
  } catch {
    return [];
  }
}

export class Attendance {
  #id;
  /** @type {State} used if the browser has stored none */
  #fallback = { key: btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(24)))), changed: 0 };

  /**
   * @param {{room?: string, invite?: string}} link
   * @param {string} [user] distinguishes several users of one browser
   */
  constructor({ room = "", invite = "" }, user = "") {
    this.#id = JSON.stringify([room, invite.slice(0, 8), user]); // the whole code would be a credential
  }

  get state() { return new Map(loadStates()).get(this.#id) ?? this.#fallback; }

  /** @param {Partial<State>} [changes] */
  store(changes) {
    this.#fallback = { ...this.state, ...changes, changed: Date.now() };
    const all = [...loadStates().filter(([id]) => id !== this.#id), [this.#id, this.#fallback]];
    storePreferences(STORAGE, { rooms: JSON.stringify(all.slice(-MAX_ROOMS)) });
    return this.#fallback;
  }
}
