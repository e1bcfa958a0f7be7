// The measure of a page's absence, and the rule by which it recognizes another meeting.

const SLEEP = 20000; // ms without a tick of a one-second timer
const GAP = 90000; // ms without contact. Browsers slow the timers of a background tab to one a minute
const STALE_TIME = 15000; // ms after a gap, in which buffered frames arrive and a dead peer connection still seems connected
const BRIEF = 60000; // ms of an outage. A failover takes less, and the server needs about as long to drop the page and end its meeting

/** Uses Date.now, which unlike performance.now runs during sleep. */
export class ContactClock {
  /** When the page was last known to be connected, in ms since the epoch. */
  lastContact = Date.now();

  #lastSign = this.lastContact;
  #gapEnd = -Infinity;
  #lastTick = this.lastContact;
  #woke = -Infinity;

  /** Whether the page has stopped running around or since its last contact. */
  get hasSlept() { return this.#woke > this.lastContact - STALE_TIME && this.#woke <= Date.now(); }

  noteTick() {
    const now = Date.now();
    if (now - this.#lastTick > SLEEP) this.#woke = now;
    this.#lastTick = now;
  }

  /** Notes a sign of a connection, and reports whether it counts. */
  noteContact() {
    const now = Date.now();
    if (now - this.#lastSign > GAP) this.#gapEnd = now;
    this.#lastSign = now;
    if (Math.abs(now - this.#gapEnd) < STALE_TIME) return false; // the clock may have been set back
    this.lastContact = now;
    return true;
  }
}

/**
 * @typedef {object} Arrival what a page finds when it has joined
 * @property {{id: string, name: string}[]} members the others
 * @property {string} [meeting] changes when a meeting starts in the empty room; missing in other dialects
 * @property {boolean} [hasBreakouts] breakout rooms are open, whose participants a guest does not see
 * @property {boolean} [restarted] the node has started since the page's last join
 */

/**
 * Reports whether other people have begun a meeting during an absence. A room that an outage or a restart has emptied also
 * starts a new meeting on the server, but its participants return.
 * @param {{meeting?: string, known: Set<string>, wasAlone: boolean, slept: boolean, absence: number}} before known has IDs and names
 * @param {Arrival} arrival
 */
export function isNewMeeting({ meeting, known, wasAlone, slept, absence }, arrival) {
  const { members, restarted, hasBreakouts } = arrival;
  const familiar = members.filter((m) => known.has(m.id) || known.has(m.name)).length; // most dialects give a returning client a new ID
  const continues = meeting && arrival.meeting ? meeting === arrival.meeting : members.some((m) => known.has(m.id));
  if (continues) return (slept || absence > BRIEF) && !wasAlone && members.length > 0 && !familiar; // successive meetings can overlap
  if (!members.length) return slept && !restarted && !!hasBreakouts;
  if (familiar === members.length) return false;
  if (slept) return !(restarted && familiar > 0);
  return absence > BRIEF && !(restarted || familiar > 0 || wasAlone);
}
