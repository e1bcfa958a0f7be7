// The state with which a user returns to a room after a reload or in another tab. The server stores the rest under the key.

import { confirmAction } from "./confirm.js";
import { inputById } from "./elements.js";
import { loadPreferences, storePreferences } from "./preferences.js";
import { text } from "./texts.js";

const STORAGE = "dragoman-attendances";
const MAX_ROOMS = 20;
const MAX_RENAMES = 10;
const MAX_POLLS = 50;
const LIFETIME = 24 * 3600e3; // ms after the last change
const BAN_LIFETIME = 400 * LIFETIME; // as on the server. With a new key, a banned guest would be unknown at a series' next date

/**
 * @typedef {object} State
 * @property {string} key the secret by which the server recognizes the user
 * @property {number} changed in ms since the epoch
 * @property {boolean} [joined] the user has been inside, so an expired link may still admit
 * @property {boolean} [banned] since the user was last inside
 * @property {string} [roomID] k3k's, which an expired invitation no longer reveals
 * @property {Record<import("./types.js").Kind, boolean>} [muted]
 * @property {boolean} [hand] it is raised
 * @property {boolean} [audioOnly]
 * @property {boolean} [captions]
 * @property {string[]} [polls] the IDs of those that the user has seen running
 * @property {string} [generatedName] of a user who has created the room without entering a name
 * @property {boolean} [started] this browser has generated the room's name
 * @property {[string, string][]} [renames] the latest names that were chosen in the meeting, each with the user's first name there
 */

/** @returns {[string, State][]} the current states by room, oldest first */
function loadStates() {
  try {
    /** @type {[string, State][]} */
    const all = JSON.parse(loadPreferences(STORAGE).rooms ?? "[]");
    return all.filter(([, state]) => Date.now() - state.changed < (state.banned ? BAN_LIFETIME : LIFETIME));
  } catch {
    return [];
  }
}

export class Attendance {
  #id;
  #release = () => {};
  /** @type {State} used if the browser has stored none */
  #fallback = { key: btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(24)))), changed: 0 };

  /**
   * @param {{room?: string, invite?: string}} link
   * @param {string} [user] distinguishes several users of one browser
   */
  constructor({ room = "", invite = "" }, user = "") {
    this.#id = JSON.stringify([room, invite.slice(0, 8), user]); // the whole code would be a credential
    // Several links can lead to one room, so they share the key.
    this.#fallback.key = loadStates().find(([id]) => JSON.parse(id)[2] === user)?.[1].key ?? this.#fallback.key;
  }

  get state() { return new Map(loadStates()).get(this.#id) ?? this.#fallback; }

  /** @param {Partial<State>} [changes] */
  store(changes) {
    this.#fallback = { ...this.state, ...changes, changed: Date.now() };
    const all = [...loadStates().filter(([id]) => id !== this.#id), [this.#id, this.#fallback]];
    storePreferences(STORAGE, { rooms: JSON.stringify(all.slice(-MAX_ROOMS)) });
    return this.#fallback;
  }

  /** @param {string} id */
  storePoll(id) {
    const { polls = [] } = this.state;
    if (!polls.includes(id)) this.store({ polls: [...polls, id].slice(-MAX_POLLS) });
  }

  /** @param {{name: string, firstName: string}} change */
  storeRename({ name, firstName }) {
    this.store({ renames: [...this.state.renames?.slice(1 - MAX_RENAMES) ?? [], [name.toLowerCase(), firstName]] });
  }

  /**
   * Returns the name by which the server recognizes a renamed creator of the room.
   * @param {string} name the current one
   */
  findFirstName(name) { return new Map(this.state.renames).get(name.toLowerCase()); }

  /** Marks the room as open in this tab. If another tab has it open, this asks first, and reports the answer. */
  async claimTab() {
    const name = STORAGE + this.#id, locks = await navigator.locks?.query().catch(() => {}); // needs HTTPS and storage
    if (!locks) return true;
    if (locks.held?.some((lock) => lock.name === name) && !await confirmAction(text("tab.title"), text("tab.text"), text("tab.join"))) return false;
    const released = new Promise((resolve) => { this.#release = () => resolve(null); });
    navigator.locks.request(name, { mode: "shared" }, () => released);
    return true;
  }

  releaseTab() { this.#release(); }
}

/**
 * Selects the devices in the form as they were before a reload, and stores the user's changes. A raised hand outlasts only a reload.
 * @param {URLSearchParams} params
 * @param {() => Attendance} attendance returns that of the form's room
 */
export function restoreDevices(params, attendance) {
  const { muted, hand } = attendance().state, audio = inputById("with-audio"), video = inputById("with-video");
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  if (hand && navigation?.type !== "reload") attendance().store({ hand: false });
  audio.checked = params.get("audio") !== "0" && !muted?.audio;
  video.checked = params.get("video") !== "0" && !muted?.video;
  for (const box of [audio, video]) box.addEventListener("change", () => attendance().store({ muted: { audio: !audio.checked, video: !video.checked } }));
}
