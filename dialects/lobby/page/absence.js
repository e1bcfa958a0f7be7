// Decides what a page may send when it returns to a room by itself. Its user has chosen the devices for one meeting, and may
// have closed the laptop instead of leaving.

import { ContactClock, isNewMeeting } from "./absencerules.js";
import { button } from "./elements.js";
import { kinds } from "./localmedia.js";
import { hideBanner, showBanner } from "./notices.js";
import { text } from "./texts.js";

const LONGEST = 15 * 60000; // ms of absence, after which the page does not join again
const MEETING_GAP = 20000; // ms for which a room must be empty to end its meeting, as on the server
const ROSTER_TIME = 2000; // ms in which a dialect's client lists the participants after its join
const LINK_TIME = 5000; // ms in which a room that has just opened lists the participants of a federated site
const TICK = 1000; // ms
const MAX_KNOWN = 5000; // IDs and names

/** @typedef {import("./absencerules.js").Arrival} Arrival */

export class Absence {
  /** @type {(message: string) => void} called when the page must leave instead of joining again */
  onexpired = () => {};
  /** Called when the page has returned to a meeting of other people. */
  onnewmeeting = () => {};

  #session;
  #media;
  #clock = new ContactClock();
  #timer = 0;
  #rosterTimer = 0;
  #isConnected = true;
  #wasAlone = true;
  #hasAttended = false; // false while the user has only waited for admission
  /** @type {string | undefined} the meeting view's token for the room's current meeting */
  #meeting;
  /** @type {Set<string>} the IDs and names of the participants whom the user has met */
  #known = new Set();
  /** @type {{slept: boolean, absence: number} | undefined} set from the loss of the connection until the page has decided on its devices */
  #loss;

  /**
   * @param {import("./types.js").Session} session
   * @param {import("./localmedia.js").LocalMedia} media
   * @param {import("./wire.js").Frames} frames
   */
  constructor(session, media, frames) {
    this.#session = session;
    this.#media = media;
    frames.listeners.add((/** @type {{dir: string, via: string, text: string}} */ { dir, via, text: note }) => {
      if (!this.#timer) return;
      if (dir === "note" && note.startsWith("open ")) this.#check(); // after sleep, a client may connect before the next tick
      else if (dir === "in" && via !== "http") this.#noteContact();
    });
  }

  /** The time in ms since the epoch at which the page was last in its meeting, or the current time outside one. */
  get lastContact() { return this.#timer ? this.#clock.lastContact : Date.now(); }

  /** Ends the visit. */
  reset() {
    clearInterval(this.#timer);
    clearTimeout(this.#rosterTimer);
    this.#timer = 0;
    this.#hasAttended = false;
    this.#loss = this.#meeting = undefined;
    this.#known.clear();
    this.#withhold(false);
    hideBanner("absence");
  }

  /** Notes that the server has accepted the page, in the meeting or its waiting room. */
  noteConnected() {
    this.#isConnected = true;
    this.#clock = new ContactClock();
    this.#timer ||= window.setInterval(() => this.#tick(), TICK);
  }

  noteLost() {
    if (!this.#timer) return;
    clearTimeout(this.#rosterTimer);
    this.#isConnected = false;
    this.#loss ??= { slept: false, absence: 0 };
    this.#check();
  }

  /**
   * Decides on the devices after a join. The meeting view calls it before it sends media.
   * @param {Partial<Arrival>} arrival only the meeting view's has members
   */
  noteJoined({ members, meeting, restarted, hasBreakouts }) {
    this.#check();
    if (!this.#session.client()) return; // the absence has expired
    this.noteConnected();
    if (!members) return this.#decideLater(this.#loss ? ROSTER_TIME : 0, {});
    const mayFill = !members.length && !hasBreakouts && this.#loss?.slept && meeting !== this.#meeting;
    if (!mayFill) return this.#decide({ members, meeting, restarted, hasBreakouts });
    this.#withhold(true);
    this.#meeting = undefined; // a meeting at a federated site does not end with this site's, so the participants decide
    this.#decideLater(LINK_TIME, { meeting, restarted });
  }

  /**
   * @param {number} delay in ms
   * @param {Partial<Arrival>} arrival
   */
  #decideLater(delay, arrival) {
    clearTimeout(this.#rosterTimer);
    this.#rosterTimer = window.setTimeout(() => this.#decide({ ...arrival, members: this.#listOthers() }), delay);
  }

  /** @param {{id: string, name?: string}} member */
  noteMember({ id, name }) {
    if (this.#loss) return;
    for (const key of [id, name]) if (key) this.#known.add(key);
    for (const oldest of this.#known) {
      if (this.#known.size <= MAX_KNOWN) break;
      this.#known.delete(oldest);
    }
  }

  /** @param {string | undefined} meeting */
  noteMeeting(meeting) {
    if (!this.#loss) this.#meeting = meeting;
  }

  #listOthers() { return [...this.#session.people.values()].filter((p) => !p.self && !p.screen); }

  #noteContact() {
    if (!this.#isConnected || !this.#clock.noteContact() || this.#loss) return;
    this.#wasAlone = true;
    for (const p of this.#session.people.values()) {
      this.#wasAlone = !!p.self;
      if (!this.#wasAlone) break;
    }
  }

  /** Some dialects have no frames in a quiet meeting, so media counts as contact too. */
  #tick() {
    this.#clock.noteTick();
    this.#check();
    const connections = this.#session.client()?.connections() ?? [];
    const isQuiet = !connections.length && this.#session.client()?.dialect !== "lobby"; // the meeting view has pings
    if (isQuiet || connections.some(({ pc }) => pc.connectionState === "connected")) this.#noteContact();
    if (kinds.some((kind) => !this.#media.muted[kind])) hideBanner("absence");
  }

  #check() {
    if (this.#isConnected || !this.#loss) return;
    this.#clock.noteTick();
    const absence = Date.now() - this.#clock.lastContact, slept = this.#loss.slept ||= this.#clock.hasSlept;
    this.#loss.absence = Math.max(this.#loss.absence, absence);
    if (absence > LONGEST) return this.onexpired(text(slept ? "over.absent" : "server.gone"));
    // A dialect's client sends its media before it knows who is in the room.
    const sendsFirst = this.#session.client()?.dialect !== "lobby";
    if (sendsFirst && absence > MEETING_GAP && (slept || !this.#wasAlone)) this.#withhold(true);
  }

  #findOwnScreen() { return [...this.#session.people.values()].find((p) => p.self && p.screen)?.video.srcObject; }

  /** @param {boolean} on sends silence and black frames, without changing the user's buttons */
  #withhold(on) {
    const screen = this.#findOwnScreen();
    if (screen instanceof MediaStream) for (const track of screen.getTracks()) track.enabled = !on;
    this.#media.withhold(on);
  }

  #turnOff() {
    const devices = kinds.filter((kind) => !this.#media.muted[kind]), shares = !!this.#findOwnScreen();
    for (const kind of devices) this.#media.setMuted(kind, true);
    if (shares) this.#session.run((c) => c.unshare());
    if (devices.length || shares) showBanner("absence", text("absence.newMeeting"), button(text("meeting.dismiss"), () => hideBanner("absence")));
  }

  /** @param {Arrival} arrival */
  #decide(arrival) {
    const before = this.#loss && { ...this.#loss, meeting: this.#meeting, known: this.#known, wasAlone: this.#wasAlone };
    if (before && this.#hasAttended && isNewMeeting(before, arrival)) {
      this.#turnOff();
      this.onnewmeeting();
      this.#known.clear();
      this.#media.withhold(false); // the screen stays black until the client has stopped it
    } else {
      this.#withhold(false);
    }
    this.#loss = undefined;
    this.#hasAttended = true;
    this.#meeting = arrival.meeting;
    for (const member of arrival.members) this.noteMember(member);
  }
}
