// The moderator's dialog that starts and stops the public stream, and has the link for its viewers.

import { copyText } from "./clipboard.js";
import { confirmAction } from "./confirm.js";
import { byId, dialogById, inputById, keepFocus } from "./elements.js";
import { formatDate, text } from "./texts.js";

/** @typedef {import("./types.js").Client} Client */

const REFRESH_INTERVAL = 3000; // ms; no event reports another moderator's revocation or layout

export class GoLive {
  #session;
  #timer = 0;
  #changes = 0; // counts the user's requests, each of which outdates an earlier refresh
  #busy = false;
  #hasSharedStream = false;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    const layout = () => inputById("live-layout").value;
    byId("go-live").onclick = () => this.#open();
    byId("live-start").onclick = () => this.#change((c) => c.goLive(layout()));
    byId("live-stop").onclick = () => this.#change((c) => c.stopLive());
    byId("live-stop-link").onclick = () => this.#change((c) => c.stopWatchPage());
    byId("live-layout").onchange = () => this.#hasSharedStream && this.#change((c) => c.setLiveLayout(layout()));
    byId("live-copy").onclick = () => copyText(inputById("live-link").value, inputById("live-link"), byId("live-result"));
    byId("live-revoke").onclick = async () => {
      if (await confirmAction(text("live.revokeTitle"), text("live.revokeText"), text("live.revoke"))) this.#change((c) => c.revokeLive(), text("live.revoked"));
    };
  }

  /** Shows the room's state, and only the controls that the user may use. */
  update() {
    const client = this.#session.client(), live = client?.room?.live;
    const mayStart = !!client?.can.goLive, mayStop = !!client?.can.stopLive && !!live && !live.remote, isOffered = mayStart || mayStop;
    const shown = {
      "go-live": isOffered, "live-settings": mayStart, "live-start": mayStart && !live?.watch, "live-stop": mayStop,
      "live-stop-link": mayStart && live?.watch && live.others, "live-others": live && (live.others || live.remote || !mayStart), "live-text": mayStart,
    };
    keepFocus(() => {
      for (const [id, on] of Object.entries(shown)) byId(id).hidden = !on;
    }, () => byId("live-title"));
    byId("go-live-label").textContent = byId("live-title").textContent = text(live ? "live.title" : "live.start");
    byId("live-text").textContent = text(live?.watch ? "live.running" : "live.explanation");
    byId("live-others").textContent = text(live?.remote ? "live.remote" : live?.others ? "live.elsewhere" : "live.running");
    byId("live-stop").textContent = text(live?.others ? "live.stopAll" : "live.stop");
    if (!isOffered) dialogById("live").close();
  }

  #open() {
    this.#showLink(undefined);
    byId("live-result").textContent = "";
    dialogById("live").showModal();
    byId("live-title").focus(); // Enter must not make the meeting public by accident
    this.#session.run((c) => this.#refresh(c));
    clearInterval(this.#timer);
    this.#timer = window.setInterval(() => {
      const client = this.#session.client();
      if (!dialogById("live").open) clearInterval(this.#timer);
      else if (client && !this.#busy) this.#refresh(client).catch(() => {}); // the next one may succeed
    }, REFRESH_INTERVAL);
  }

  /** @param {Client} client */
  async #refresh(client) {
    if (!client.can.goLive) return;
    const changes = this.#changes, link = await client.loadWatchLink();
    if (changes === this.#changes) this.#showLink(link);
  }

  /** @param {import("./types.js").WatchLink | undefined} link */
  #showLink(link) {
    const url = link ? new URL("." + link.path, location.href).href : "";
    if (inputById("live-link").value !== url) {
      inputById("live-link").value = url;
      byId("live-result").textContent = "";
    }
    for (const id of ["live-copy", "live-revoke"]) inputById(id).disabled = !link;
    byId("live-scope").textContent = !link ? "" : link.lasting ? text("live.linkLasting", { time: formatDate(new Date(link.issued)) }) : text("live.linkForMeeting");
    this.#hasSharedStream = !!link?.layout;
    if (link?.layout) inputById("live-layout").value = link.layout;
  }

  /**
   * @param {(client: Client) => Promise<void>} request
   * @param {string} [result]
   */
  async #change(request, result = "") {
    if (this.#busy) return;
    this.#busy = true;
    this.#changes++;
    await this.#session.run(async (c) => {
      await request(c);
      await this.#refresh(c);
      byId("live-result").textContent = result;
    });
    this.#busy = false;
  }
}
