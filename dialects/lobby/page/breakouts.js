// Breakout rooms: the dialog that opens them, their list under People, and the notices of a move.

import { BreakoutPlan } from "./breakoutplan.js";
import { Clock, measureClockOffset } from "./clock.js";
import { button, byId, coalesce, create, dialogById, inputById, keepFocus, labelledIcon } from "./elements.js";
import { hideBanner, notify, showBanner, showStatus } from "./notices.js";
import { findTarget, referTo } from "./people.js";
import { openPanel } from "./tabs.js";
import { formatTime, text } from "./texts.js";
import { hideToast } from "./toasts.js";

/**
 * The open rooms. A null room is the main room. The user cannot enter a closed one.
 * @typedef {{rooms: {id: string, name: string, closed?: boolean}[], current: string | null, assignment?: string | null, expires: string | null}} BreakoutState
 */

const MOVE_DELAY = 10; // seconds in which a participant can finish a sentence

function showList() {
  openPanel("people");
  byId("breakout-state").scrollIntoView();
}

/**
 * Updates the hands in place, because replacing a row would close its open menu.
 * @param {{id: string, hand: boolean}[]} people
 */
function drawHands(people) {
  for (const { id, hand } of people) {
    const select = document.getElementById("assign-" + id), drawn = select?.parentElement?.querySelector(".icon.hand");
    if (!hand) drawn?.remove();
    else if (!drawn) select?.before(labelledIcon("hand", text("people.hand")));
  }
}

export class Breakouts {
  /** Redraws the list of rooms soon. */
  update = coalesce(() => this.#drawRooms(), 100);
  /** Applies a change of the participants to the open dialog soon. */
  updatePlan = coalesce(() => dialogById("breakout").open && this.#plan.update(), 100);

  #session;
  #drawn = ""; // the content of the list, without the hands
  /** @type {BreakoutState | null} */
  #state = null;
  #timer = 0;
  #clock = new Clock(byId("group-clock"));
  #plan;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    this.#plan = new BreakoutPlan(session);
    byId("breakouts").onclick = () => this.#showDialog();
    byId("group").onclick = showList;
    byId("breakout-count").oninput = () => this.#plan.setRooms(this.#roomNames());
    byId("breakout-form").onsubmit = () => this.#open();
    byId("broadcast").onsubmit = (e) => {
      e.preventDefault();
      session.run(async (c) => {
        const message = inputById("broadcast-text").value.trim();
        if (message) await c.broadcast?.(message);
        inputById("broadcast-text").value = "";
      });
    };
    byId("breakout-close").onclick = () => session.run((c) => c.closeBreakouts());
  }

  /** @param {BreakoutState | null} state null if no rooms are open */
  show(state) {
    if (this.#state && !state) {
      showStatus(text("breakout.closed"));
      if (this.#session.client()?.broadcast) hideBanner("notice"); // the last message to all rooms
    }
    if (this.#state || state) dialogById("breakout").close();
    this.reset();
    this.#state = state;
    if (!state) return;
    const { current, assignment, expires } = state;
    if (assignment !== undefined && assignment !== current) {
      this.#timer = window.setTimeout(() => this.#visit(assignment), MOVE_DELAY * 1000);
      showBanner("breakout", text("breakout.assigned", { name: this.#nameOf(assignment), seconds: MOVE_DELAY }),
        button(text("breakout.goNow"), () => this.#visit(assignment), "primary"));
      return;
    }
    const where = current ? text("breakout.inside", { name: this.#nameOf(current) }) : text("breakout.areOpen");
    const until = expires ? text("breakout.until", { time: formatTime(new Date(expires)) }) : "";
    byId("group").hidden = false;
    byId("group-name").textContent = this.#nameOf(current);
    byId("breakout-until").textContent = until;
    if (expires) this.#startCountdown(Date.parse(expires));
    const action = current ? button(text("breakout.return"), () => this.#visit(null)) : button(text("meeting.show"), showList);
    notify("breakout", `${where} ${until}`, { symbol: "rooms", actions: [action] });
  }

  /** @param {number} end on the server's clock, in ms since the epoch */
  async #startCountdown(end) {
    const state = this.#state, offset = await measureClockOffset();
    if (state === this.#state) this.#clock.start(end - offset - Date.now());
  }

  reset() {
    this.#clock.stop();
    clearTimeout(this.#timer);
    this.#state = null;
    byId("group").hidden = true;
    hideBanner("breakout");
    hideToast("breakout");
    this.update();
  }

  /**
   * Returns the menu that moves a participant of the user's room, or "" if the user cannot do that.
   * @param {import("./people.js").PersonRef} ref
   */
  createMover(ref) {
    const client = this.#session.client();
    if (!this.#state || !client?.can.breakouts || !client.whereabouts) return "";
    if (client.findMember?.(ref.id)?.remote) return ""; // the server cannot move such a participant
    return create("label", {}, create("span", {}, text("breakout.move")), this.#createSelect(ref, this.#state.current));
  }

  /** @param {string | null} id */
  #nameOf(id) { return this.#state?.rooms.find((r) => r.id === id)?.name ?? text("breakout.main"); }

  /** @param {string | null} id */
  #visit(id) {
    clearTimeout(this.#timer);
    this.#session.run((c) => c.visit(id));
  }

  #showDialog() {
    if (this.#state) return showList();
    this.#plan.start(this.#roomNames());
    dialogById("breakout").showModal();
  }

  #listRooms() { return [{ id: null, name: text("breakout.main"), closed: false }, ...this.#state?.rooms ?? []]; }

  /** The roster lists the user's own room. */
  #drawRooms() {
    const state = this.#state, client = this.#session.client(), moderates = !!client?.can.breakouts;
    const people = (state && moderates && client?.whereabouts?.() || []).sort((a, b) => a.name.localeCompare(b.name));
    const content = JSON.stringify([state, moderates, people.map((p) => [p.id, p.name, p.room])]), focused = document.activeElement?.id ?? "";
    if (content === this.#drawn) return drawHands(people);
    this.#drawn = content;
    const shown = {
      "breakouts": moderates, "breakout-close": moderates && state, "broadcast": moderates && client?.broadcast,
      "breakout-list": state, "breakout-state": state, "breakout-until": state,
    };
    const others = this.#listRooms().filter(({ id }) => state && id !== state.current);
    byId("roster-room").textContent = this.#nameOf(state?.current ?? null);
    keepFocus(() => {
      for (const [id, on] of Object.entries(shown)) byId(id).hidden = !on;
      byId("breakout-rooms").replaceChildren(...others.map((room) => this.#drawRoom(room, people.filter((p) => p.room === room.id))));
    }, () => (document.getElementById(focused)?.offsetParent ? byId(focused) : byId("tab-people")));
  }

  /**
   * @param {{id: string | null, name: string, closed?: boolean}} room
   * @param {{id: string, name: string, hand: boolean}[]} people
   */
  #drawRoom({ id, name, closed }, people) {
    const visit = !closed && Object.assign(button(text(id ? "breakout.visit" : "breakout.return", { name }), () => this.#visit(id)), { id: "visit-" + id });
    return create("section", {}, create("div", { className: "heading" }, create("h3", {}, name), visit), ...people.map((p) => (
      create("label", {}, create("bdi", {}, p.name || text("people.noName")), p.hand && labelledIcon("hand", text("people.hand")),
        Object.assign(this.#createSelect(p, id), { id: "assign-" + p.id })))));
  }

  /**
   * @param {{id: string, name: string}} person a PersonRef, or a participant in a list that is redrawn after each change
   * @param {string | null} room
   */
  #createSelect(person, room) {
    const rooms = this.#listRooms(), select = create("select", {}, ...rooms.map((r) => create("option", { selected: r.id === room }, r.name)));
    select.disabled = !!this.#session.client()?.findMember?.(person.id)?.remote;
    select.onchange = () => {
      const target = rooms[select.selectedIndex].id;
      select.selectedIndex = rooms.findIndex((r) => r.id === room); // until the participant has moved
      select.closest("dialog")?.close();
      this.#session.run((c) => c.assign(findTarget(this.#session, referTo(this.#session, person)), target));
    };
    return select;
  }

  #roomNames() {
    const count = inputById("breakout-count");
    return Array.from({ length: count.validity.valid ? count.valueAsNumber : 0 }, (_, i) => text("breakout.room", { number: i + 1 }));
  }

  #open() {
    const rooms = this.#plan.listRooms();
    this.#session.run((c) => c.openBreakouts(rooms, 60 * inputById("breakout-minutes").valueAsNumber));
  }
}
