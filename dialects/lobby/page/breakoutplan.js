// The assignments in the dialog that opens breakout rooms.

import { byId, create } from "./elements.js";
import { chooseConnection, personOf } from "./people.js";
import { text } from "./texts.js";

/**
 * A participant's line. Room 0 is the main room.
 * @typedef {object} Row
 * @property {import("./people.js").PersonRef} ref the latest connection
 * @property {boolean} absent
 * @property {number} room
 * @property {number} [chosen] the room that the user has selected; it applies whenever that room exists
 * @property {HTMLElement} label
 * @property {HTMLSelectElement} select
 */

/**
 * Returns the breakout room with the fewest participants, or 0 if there is none.
 * @param {number[]} sizes by room
 */
const findSmallest = (sizes) => Math.max(0, sizes.indexOf(Math.min(...sizes.slice(1)), 1));

export class BreakoutPlan {
  #session;
  /** @type {string[]} */
  #names = [];
  /** @type {Row[]} */
  #rows = [];

  /** @param {import("./types.js").Session} session */
  constructor(session) { this.#session = session; }

  /**
   * Proposes groups of equal size. The user stays in the main room.
   * @param {string[]} names of the rooms
   */
  start(names) {
    this.#rows = [];
    byId("breakout-plan").replaceChildren();
    if (names.length > 0) this.#names = names;
    this.update();
  }

  /**
   * Keeps the user's own assignments, and distributes the other participants again.
   * @param {string[]} names empty while the number of rooms is invalid
   */
  setRooms(names) {
    if (names.length === 0) return;
    this.#names = names;
    const isKept = (/** @type {Row} */ row) => row.chosen !== undefined && row.chosen <= names.length;
    const kept = this.#rows.filter(isKept);
    for (const row of kept) this.#setRoom(row, row.chosen ?? 0);
    this.#distribute(this.#rows.filter((row) => !isKept(row)), kept);
  }

  /** Follows the participants. No row is removed or moved, because the user may be about to press it. */
  update() {
    const unlisted = new Map([...this.#session.people].filter(([, p]) => !p.self && !p.screen));
    const orphans = [];
    for (const row of this.#rows) {
      const p = unlisted.get(row.ref.id);
      if (p && !p.away && personOf(p) === personOf(row.ref)) this.#connect(row, p, unlisted);
      else orphans.push(row);
    }
    for (const row of orphans) this.#connect(row, chooseConnection([...unlisted.values()], row.ref), unlisted);
    const listed = [...this.#rows], persons = new Set(listed.map((row) => personOf(row.ref)));
    const added = [...unlisted.values()].filter((p) => !p.away || !persons.has(personOf(p))).map((p) => this.#addRow(p, unlisted));
    this.#distribute(added, listed);
  }

  /** Returns the argument of openBreakouts. It includes absent participants, who enter their room when they return. */
  listRooms() {
    this.update();
    const rows = this.#rows.filter((row) => !row.absent || this.#session.client()?.listOutside); // only the meeting view's server accepts them
    return this.#names.map((name, i) => ({ name, assignments: rows.filter((row) => row.room === i + 1).map((row) => row.ref.id) }));
  }

  /**
   * @param {import("./people.js").Whereabouts} p
   * @param {Map<string, unknown>} unlisted
   */
  #addRow(p, unlisted) {
    /** @type {Row} */
    const row = { ref: p, absent: false, room: 0, label: create("span"), select: create("select") };
    row.select.onchange = () => { row.room = row.chosen = row.select.selectedIndex; };
    this.#connect(row, p, unlisted);
    this.#rows.push(row);
    byId("breakout-plan").append(create("label", {}, row.label, row.select));
    return row;
  }

  /**
   * @param {Row} row
   * @param {import("./people.js").Whereabouts | undefined} p
   * @param {Map<string, unknown>} unlisted loses p
   */
  #connect(row, p, unlisted) {
    row.absent = !p;
    if (p) {
      row.ref = { id: p.id, name: p.name, person: personOf(p) };
      unlisted.delete(p.id);
    }
    const label = p ? p.name : text("people.absent", { name: row.ref.name });
    if (row.label.textContent !== label) row.label.textContent = label;
  }

  /**
   * @param {Row[]} rows each goes to the smallest room
   * @param {Row[]} assigned
   */
  #distribute(rows, assigned) {
    const sizes = Array(this.#names.length + 1).fill(0);
    for (const { room } of assigned) sizes[room]++;
    for (const row of rows) {
      this.#setRoom(row, findSmallest(sizes));
      sizes[row.room]++;
    }
  }

  /**
   * @param {Row} row
   * @param {number} room
   */
  #setRoom(row, room) {
    row.select.replaceChildren(...[text("breakout.main"), ...this.#names].map((name) => create("option", {}, name)));
    row.room = row.select.selectedIndex = room;
  }
}
