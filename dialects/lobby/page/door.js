// The moderator's view of the waiting room: its badge, its panel, and a notice for each knock.

import { playChime } from "./chime.js";
import { button, byId, create, inputById, isHovered, keepFocus } from "./elements.js";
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
  #sweep = 0;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("show-door").title = `${text("moderate.waitingRoom")} (W)`;
    byId("show-door").onclick = () => openPanel("door");
    byId("admit-all").onclick = () => session.run((c) => Promise.all([...this.#waiting.keys()].map((id) => c.admit(id))));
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
    else this.clear();
  }

  /** @param {Knock} knock a participant has entered or left the waiting room, or has changed */
  show(knock) {
    const old = this.#waiting.get(knock.id)?.row;
    keepFocus(() => {
      if (knock.gone) this.#remove(knock.id);
      else this.#put(knock, old);
      this.#draw();
    }, () => (byId("door").offsetParent ? this.#waiting.get(knock.id)?.row ?? old ?? null : null));
    if (knock.gone && hasToast("knocks")) this.#showCount();
    if (!knock.gone && !old) this.#notify(knock);
  }

  clear() {
    for (const id of [...this.#waiting.keys()]) this.#remove(id);
    hideToast("knocks");
    removeDeparted();
    keepFocus(() => this.#draw());
  }

  /**
   * @param {Knock} knock
   * @param {HTMLElement} [old] its row
   */
  #put(knock, old) {
    const row = create("li", { tabIndex: -1 }, create("p", { id: "knocker-" + knock.id }, create("bdi", {}, knock.name || text("people.noName")), " ", ...renderDetails(knock)),
      this.#createAdmit(knock), button(text("moderate.reject"), () => this.#session.run((c) => c.kick(knock.id))));
    for (const action of row.querySelectorAll("button")) action.setAttribute("aria-describedby", "knocker-" + knock.id);
    this.#waiting.set(knock.id, { knock, row });
    if (old) old.replaceWith(row);
    else byId("knocking").append(row);
  }

  /**
   * A row keeps its space for a moment and while the pointer is in the list, or else the next guest's button would take its place.
   * @param {string} id
   */
  #remove(id) {
    const row = this.#waiting.get(id)?.row;
    this.#waiting.delete(id);
    hideToast("knock-" + id);
    if (!row?.offsetParent) return row?.remove();
    row.style.height = `${row.getBoundingClientRect().height}px`;
    row.className = "departed";
    for (const action of row.querySelectorAll("button")) action.remove();
    this.#sweepLater();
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
    byId("show-door").hidden = count === 0;
    byId("tab-door").classList.toggle("due", count > 0);
    byId("waiting-count").textContent = String(count);
    byId("door-state").textContent = count ? text("door.count", { count }) : text("door.empty");
    byId("admit-all").hidden = count < 2;
    byId("tell-waiting").hidden = count === unreachable || !this.#session.client()?.can.messageWaiting;
    byId("door-unreachable").textContent = unreachable ? text("door.unreachable", { count: unreachable }) : "";
  }
}

/** @param {Knock} knock */
const renderDetails = ({ standing, nearBan }) => [renderStanding(standing), nearBan ? create("small", { className: "warning" }, text("door.nearBan")) : undefined];

/** The focus moves to a row and not to its button, so that a repeated key admits nobody. */
function removeDeparted() {
  for (const row of byId("knocking").querySelectorAll(".departed")) {
    const next = /** @type {HTMLElement} */ (row.nextElementSibling ?? byId("tab-door"));
    if (row === document.activeElement) next.focus({ preventScroll: true });
    row.remove();
  }
}

/** @param {import("./types.js").Client} client */
async function sendMessage(client) {
  await client.messageWaiting(inputById("waiting-text").value);
  inputById("waiting-text").select(); // it can be sent again to later guests
  showStatus(text("door.sent"));
}
