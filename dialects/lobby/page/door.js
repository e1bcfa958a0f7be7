// The moderator's view of the waiting room: its badge, its panel, and a notice for each knock.

import { playChime } from "./chime.js";
import { button, byId, coalesce, create, inputById, isHovered, keepFocus, markIfLong } from "./elements.js";
import { ActionForAll } from "./forall.js";
import { announce, showStatus } from "./notices.js";
import { renderStanding } from "./standing.js";
import { offerPanel, openPanel } from "./tabs.js";
import { text } from "./texts.js";
import { QUESTION } from "./toastqueue.js";
import { hasToast, hideToast, showToast } from "./toasts.js";

/** @typedef {{id: string} & Partial<import("./signalling.js").Member>} Knock */

const MAX_NOTICES = 2; // more knocks share one notice
const DEPARTURE_TIME = 1500; // ms
const NOTICE = { symbol: "door", rank: QUESTION, reminds: true, panel: "door" };

export class Door {
  #session;
  /** @type {Map<string, {knock: Knock, row: HTMLElement}>} */
  #waiting = new Map();
  /** @type {Map<string, Knock>} the changes that are not drawn yet, because each drawing needs a layout of the list */
  #changes = new Map();
  #drawSoon = coalesce(() => this.#drawChanges(), 30);
  #connected = true;
  #admitAll;
  #sweep = 0;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    this.#admitAll = new ActionForAll(session, "admitAll", (c, id) => c.admit(id));
    byId("show-door").title = `${text("moderate.waitingRoom")} (W)`;
    byId("show-door").onclick = () => openPanel("door");
    byId("admit-all").onclick = () => this.#admitAll.run([...this.#waiting.values()].map(({ knock }) => knock));
    byId("knocking").onpointerleave = () => this.#sweepLater();
    byId("tell-waiting").onsubmit = (e) => {
      e.preventDefault();
      session.run(sendMessage);
    };
  }

  /** Applies the user's rights. */
  update() {
    const can = this.#session.client()?.can ?? {};
    offerPanel("door", !!(can.admit || can.waitingRoom || can.waits));
    if (can.admit) this.#draw();
    else this.#clear();
  }

  /** @param {Knock} knock a participant has entered or left the waiting room, or has changed */
  show(knock) {
    this.#changes.set(knock.id, knock);
    this.#drawSoon();
  }

  /**
   * Empties the list. After a join, the client reports each waiting participant again.
   * @param {boolean} connected
   */
  setConnected(connected) {
    this.#connected = connected;
    this.#clear();
  }

  leave() { this.#admitAll.leave(); }

  #clear() {
    this.#changes.clear();
    this.#remove([...this.#waiting.keys()]);
    hideToast("knocks");
    removeDeparted();
    keepFocus(() => this.#draw());
  }

  #drawChanges() {
    const changes = [...this.#changes.values()], gone = changes.filter((k) => k.gone).map((k) => k.id);
    const present = changes.filter((k) => !k.gone), added = present.filter((k) => !this.#waiting.has(k.id));
    const changed = changes.flatMap((k) => this.#waiting.get(k.id) ?? []);
    const focused = changed.find(({ row }) => row.contains(document.activeElement)) ?? changed[0];
    this.#changes.clear();
    keepFocus(() => {
      this.#remove(gone);
      for (const knock of present) this.#put(knock);
      this.#draw();
    }, () => (focused && byId("door").offsetParent ? (this.#waiting.get(focused.knock.id) ?? focused).row : null));
    if (gone.length > 0 && hasToast("knocks")) this.#showCount();
    for (const knock of added.slice(0, MAX_NOTICES + 1)) this.#notify(knock);
    if (added.length > MAX_NOTICES + 1) announce(text("door.count", { count: this.#waiting.size }));
  }

  /** @param {Knock} knock */
  #put(knock) {
    const old = this.#waiting.get(knock.id)?.row;
    const row = create("li", { tabIndex: -1 }, create("p", { id: "knocker-" + knock.id }, create("bdi", {}, knock.name || text("people.noName")), " ", ...renderDetails(knock)),
      this.#createAdmit(knock), button(text("moderate.reject"), () => this.#session.run((c) => c.kick(knock.id))));
    for (const action of row.querySelectorAll("button")) action.setAttribute("aria-describedby", "knocker-" + knock.id);
    this.#waiting.set(knock.id, { knock, row });
    if (old) old.replaceWith(row);
    else byId("knocking").append(row);
  }

  /**
   * A row keeps its space for a moment and while the pointer is in the list, or else the next guest's button would take its place.
   * @param {string[]} ids
   */
  #remove(ids) {
    const rows = ids.flatMap((id) => this.#waiting.get(id)?.row ?? []);
    const heights = rows.map((row) => row.getBoundingClientRect().height); // before any change, so that one layout is enough
    for (const id of ids) {
      this.#waiting.delete(id);
      if (hasToast("knock-" + id)) hideToast("knock-" + id);
    }
    for (const [i, row] of rows.entries()) {
      if (heights[i] === 0) row.remove();
      row.style.height = `${heights[i]}px`;
      row.className = "departed";
      for (const action of row.querySelectorAll("button")) action.remove();
    }
    if (rows.length > 0) this.#sweepLater();
  }

  #sweepLater() {
    clearTimeout(this.#sweep);
    this.#sweep = window.setTimeout(() => isHovered(byId("knocking")) || removeDeparted(), DEPARTURE_TIME);
  }

  /** @param {Knock} knock */
  #createAdmit({ id }) { return button(text("moderate.admit"), () => this.#session.run((c) => c.admit(id)), "primary"); }

  /** @param {Knock} knock */
  #notify(knock) {
    const message = text("moderate.knocks", { name: knock.name || text("people.noName") });
    const pending = [...this.#waiting.keys()].map((id) => "knock-" + id).filter(hasToast);
    playChime();
    announce(message);
    if (pending.length < MAX_NOTICES && !hasToast("knocks")) {
      showToast("knock-" + knock.id, [message, " ", ...renderDetails(knock)], { ...NOTICE, actions: [this.#createAdmit(knock)] });
      return;
    }
    this.#showCount();
    for (const name of pending) hideToast(name);
  }

  #showCount() {
    const count = this.#waiting.size, open = button(text("meeting.show"), () => openPanel("door"), "primary");
    if (count > 0) showToast("knocks", [text("door.count", { count })], { ...NOTICE, actions: [open] });
    else hideToast("knocks");
  }

  #draw() {
    const count = this.#waiting.size, unreachable = [...this.#waiting.values()].filter(({ knock }) => knock.noNotices).length;
    markIfLong(byId("knocking"));
    byId("show-door").hidden = count === 0;
    byId("tab-door").classList.toggle("due", count > 0);
    byId("waiting-count").textContent = String(count);
    byId("door-state").textContent = count ? text("door.count", { count }) : text(this.#connected ? "door.empty" : "door.unknown");
    byId("admit-all").hidden = count < 2;
    byId("tell-waiting").hidden = count === unreachable || !this.#session.client()?.can.messageWaiting;
    byId("door-unreachable").textContent = unreachable ? text("door.unreachable", { count: unreachable }) : "";
  }
}

/** @param {Knock} knock */
const renderDetails = ({ standing, nearBan }) => [renderStanding(standing), nearBan ? create("small", { className: "warning" }, text("door.nearBan")) : undefined];

/** The focus moves to a row and not to its button, so that a repeated key admits nobody. */
function removeDeparted() {
  const rows = [.../** @type {HTMLCollectionOf<HTMLElement>} */ (byId("knocking").children)];
  const focused = rows.findIndex((row) => row === document.activeElement);
  if (focused >= 0) (rows.slice(focused).find((row) => !row.matches(".departed")) ?? byId("tab-door")).focus({ preventScroll: true });
  for (const row of rows) if (row.matches(".departed")) row.remove();
}

/** @param {import("./types.js").Client} client */
async function sendMessage(client) {
  if (!inputById("waiting-text").value.trim()) return;
  await client.messageWaiting(inputById("waiting-text").value);
  inputById("waiting-text").select(); // it can be sent again to later guests
  showStatus(text("door.sent"));
}
