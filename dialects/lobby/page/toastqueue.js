// Decides which one of the brief notices is shown.

/** The ranks of notices: others' chat and hands, information, a request for an answer, and the result of an action. */
export const CHATTER = 0, INFO = 1, QUESTION = 2, FEEDBACK = 3;
const REMINDER = -1; // the rank of an unanswered question after its first turn

// Times are in ms.
const LIFETIMES = [6000, 10000, 30000, 8000]; // by rank
const NOTICE_TIME = 1200, LETTER_TIME = 45, ANSWER_TIME = 10000; // before a notice yields to the next one
const REMINDER_TIME = 3000; // before a reminder yields to a new notice; less than the lifetime of chatter
const HOLD_TIME = 15000; // for which a resting pointer or the focus can delay the next notice

/**
 * @typedef {object} Entry
 * @property {string} name
 * @property {number} rank
 * @property {number} length of the text
 * @property {boolean} [lasting] it returns after the others, until it is removed
 * @property {boolean} [reminds] it returns as a reminder, which yields even to chatter, until it is removed
 */

/** @template {Entry} T */
export class ToastQueue {
  /** @type {(T & {shown: number, age: number})[]} the first is shown; each name occurs once, which bounds the list */
  entries = [];

  /** @param {T} toast replaces the one with its name */
  add(toast) {
    const entry = { ...toast, shown: 0, age: 0 }, same = this.entries.findIndex((e) => e.name === toast.name);
    const next = this.entries.findIndex((e, i) => i > 0 && (e.lasting || e.rank < toast.rank));
    if (same >= 0) this.entries[same] = entry;
    else this.entries.splice(next < 0 ? this.entries.length : next, 0, entry);
  }

  /** @param {string} name of a notice that interrupts the current one */
  promote(name) { this.entries.sort((a, b) => Number(b.name === name) - Number(a.name === name)); }

  /** @param {(toast: T) => boolean} matches */
  remove(matches) { this.entries = this.entries.filter((e) => !matches(e)); }

  /**
   * @param {number} elapsed in ms
   * @param {boolean} held the pointer or the focus is on the current notice
   */
  advance(elapsed, held) {
    for (const e of this.entries) e.age += elapsed;
    this.entries = this.entries.filter((e, i) => i === 0 || e.rank !== CHATTER || e.age < LIFETIMES[CHATTER]);
    this.entries.push(...this.entries.splice(1).sort((a, b) => Number(recurs(a)) - Number(recurs(b))));
    const [current, next] = this.entries;
    if (!current) return;
    const isResting = current.rank === REMINDER && held && (!next || recurs(next));
    current.shown = isResting ? 0 : current.shown + elapsed;
    if (current.shown < findLimit(current, next, held)) return;
    const isInterrupted = current.rank === QUESTION && next?.rank !== QUESTION && current.age < LIFETIMES[QUESTION];
    this.entries.shift();
    if (current.lasting) this.entries.push({ ...current, shown: 0 });
    else if (isInterrupted) this.entries.splice(1, 0, { ...current, shown: 0 });
    else if (current.reminds) this.entries.push({ ...current, shown: 0, rank: REMINDER });
  }
}

/** @param {Entry} entry */
const recurs = ({ lasting, rank }) => !!lasting || rank === REMINDER;

/**
 * Returns how long the current notice is shown.
 * @param {Entry} current
 * @param {Entry | undefined} next
 * @param {boolean} held
 */
function findLimit({ rank, length, lasting }, next, held) {
  if (rank === REMINDER) return findReminderLimit(next, held);
  if (next?.rank === REMINDER && held) return Infinity;
  if (next?.rank === REMINDER && rank > CHATTER) return LIFETIMES[rank];
  const yields = next && (rank !== QUESTION || next.rank > CHATTER);
  if (!yields) return held || lasting ? Infinity : LIFETIMES[rank];
  if (held) return HOLD_TIME;
  if (rank === CHATTER && next.rank > CHATTER) return 0; // a busy chat must not delay the others
  return rank === QUESTION ? ANSWER_TIME : Math.min(LIFETIMES[rank], NOTICE_TIME + length * LETTER_TIME);
}

/**
 * @param {Entry | undefined} next
 * @param {boolean} held
 */
function findReminderLimit(next, held) {
  if (!next) return Infinity;
  if (held) return HOLD_TIME;
  return recurs(next) ? ANSWER_TIME : REMINDER_TIME;
}
