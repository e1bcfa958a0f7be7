// The panel in which the user votes and reads the results, and the moderator's dialog that starts a poll.

import { Clock } from "./clock.js";
import { button, byId, create, dialogById, inputById, keepFocus } from "./elements.js";
import { announce, notify } from "./notices.js";
import { PollResults, drawCounts, renderChoice } from "./pollresults.js";
import { offerPanel, openPanel } from "./tabs.js";
import { text } from "./texts.js";
import { QUESTION } from "./toastqueue.js";
import { hideToast, showToast } from "./toasts.js";

/**
 * @typedef {{id: string, topic: string, choices: string[], live: boolean, multiple: boolean, over: boolean, counts: number[],
 *   voters: number, remaining: number, started: string}} Poll
 * @typedef {{id: string, voted: boolean, voters: number, unable: number}} PollStatus
 */

const MAX_CHOICES = 64, MAX_LENGTH = 100;

const listButtons = () => [...byId("poll-choices").querySelectorAll("button")];
const readChoices = () => inputById("new-poll-choices").value.split("\n").map((line) => line.trim()).filter(Boolean);

export class Polls {
  #session;
  #clock = new Clock(byId("poll-clock"));
  #results = new PollResults();
  /** @type {Poll | null} the running poll */
  #poll = null;
  /** @type {PollStatus} of the poll whose choices are drawn; it outlasts a reconnection */
  #status = { id: "", voted: false, voters: 0, unable: 0 };
  /** @type {Map<string, number[]>} the choices that the server has confirmed, by poll. It reveals them to no client */
  #votes = new Map();
  #isStarting = false;
  #voting = Promise.resolve(); // each press builds on the result of the previous one

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("start-poll").onclick = byId("next-poll").onclick = () => dialogById("new-poll").showModal();
    byId("new-poll-choices").oninput = validateChoices;
    byId("new-poll-form").onsubmit = (e) => {
      e.preventDefault();
      if (this.#isStarting) return;
      this.#isStarting = true;
      session.run(startPoll).finally(() => { this.#isStarting = false; });
    };
    byId("stop-poll").onclick = () => session.run((c) => c.stopPoll(this.#status.id));
    byId("show-poll").onclick = byId("poll-result").onclick = () => openPanel("polls");
  }

  /** @param {Poll | null} poll */
  show(poll) {
    this.#poll = poll?.over ? null : poll;
    if (this.#poll) this.#clock.start(this.#poll.remaining);
    else this.#clock.stop();
    if (!poll) hideToast("poll");
    else if (!poll.over && poll.id !== this.#status.id) this.#start(poll);
    else if (poll.over && poll.id === this.#status.id) this.#finish(poll);
    this.update();
  }

  /** @param {PollStatus} status */
  showStatus(status) {
    if (status.id !== this.#status.id) return;
    this.#status = status;
    if (status.voted) hideToast("poll");
    this.update();
  }

  /** @param {Poll[]} polls */
  addResults(polls) {
    this.#results.add(polls, this.#group);
    this.update();
  }

  /** @param {{group?: string, before?: string}} cleared the server then sends the remaining results of the user's room */
  clearResults({ group = "", before }) {
    this.#results.clear(group, before);
    if (!this.#poll && group === this.#group) hideToast("poll");
    this.update();
  }

  save() { return { votes: [...this.#votes], results: this.#results.list() }; }

  /** @param {ReturnType<Polls["save"]>} saved */
  restore({ votes, results }) {
    this.#votes = new Map(votes);
    for (const poll of results) this.#results.add([poll], poll.group);
    this.update();
  }

  /** Deletes the user's choice and the results, which the next user of the page must not see. */
  leave() {
    this.#status.id = "";
    this.#votes.clear();
    this.#results.clear();
    resetForm();
    byId("poll-choices").replaceChildren();
    this.show(null);
  }

  update() {
    const poll = this.#poll, moderates = !!this.#session.client()?.can.activities, isEmpty = !poll && this.#results.isEmpty;
    const shown = {
      "poll": poll, "show-poll": poll, "poll-result": !this.#results.isEmpty, "no-polls": isEmpty,
      "start-poll": moderates && !poll, "poll-actions": moderates, "next-poll": !poll, "stop-poll": poll, "poll-turnout": poll,
    };
    keepFocus(() => {
      for (const [id, on] of Object.entries(shown)) byId(id).hidden = !on;
    }, () => (byId("polls").offsetParent ? byId("tab-polls") : null));
    offerPanel("polls", moderates || !isEmpty || !!this.#status.id);
    for (const id of ["show-poll", "tab-polls"]) byId(id).classList.toggle("due", !!poll && !this.#status.voted && !moderates);
    if (poll) drawPoll(poll, this.#status, this.#chosen);
  }

  get #chosen() { return this.#votes.get(this.#status.id) ?? []; }

  get #group() { return this.#session.client()?.room?.group ?? ""; }

  /** @param {Poll} poll */
  #start(poll) {
    this.#status = { id: poll.id, voted: !!this.#votes.get(poll.id)?.length, voters: 0, unable: 0 };
    const rows = poll.choices.map((choice, i) => create("button", {
      type: "button", onclick: () => { this.#voting = this.#voting.then(() => this.#session.run((c) => this.#vote(c, poll, i))); },
    }, ...renderChoice(choice)));
    keepFocus(() => byId("poll-choices").replaceChildren(...rows));
    byId("poll-choices").classList.toggle("multiple", poll.multiple);
    byId("poll-topic").textContent = poll.topic;
    byId("poll-list").scrollTop = 0;
    const vote = button(text("poll.vote"), () => openPanel("polls"), "primary");
    hideToast("poll");
    if (this.#status.voted) return;
    showToast("poll", [text("poll.new", { topic: poll.topic })], { symbol: "poll", rank: QUESTION, panel: "polls", actions: [vote] });
    announce(text("poll.started", { topic: poll.topic }));
  }

  /** @param {Poll} poll */
  #finish(poll) {
    this.#status.id = "";
    this.#votes.delete(poll.id);
    this.#results.add([poll], this.#group); // the server's list may arrive later, and an empty panel would close
    notify("poll", text("poll.ended"), { symbol: "poll", panel: "polls", actions: [button(text("poll.showResult"), () => openPanel("polls"))] });
    announce(poll.choices.map((choice, i) => `${choice}: ${poll.counts[i]}`).join(", "));
  }

  /**
   * @param {import("./types.js").Client} client
   * @param {Poll} poll
   * @param {number} choice
   */
  async #vote(client, { id, multiple }, choice) {
    const kept = multiple ? this.#chosen : [], chosen = kept.includes(choice) ? kept.filter((i) => i !== choice) : [...kept, choice];
    await client.vote(id, chosen);
    if (id !== this.#status.id) return;
    this.#votes.set(id, chosen);
    this.showStatus({ ...this.#status, voted: chosen.length > 0 });
    if (chosen.length > 0) announce(text("poll.voted"));
  }
}

function resetForm() {
  /** @type {HTMLFormElement} */ (byId("new-poll-form")).reset();
  inputById("new-poll-choices").setCustomValidity("");
}

function validateChoices() {
  const choices = readChoices(), valid = choices.length >= 2 && choices.length <= MAX_CHOICES && choices.every((c) => c.length <= MAX_LENGTH);
  inputById("new-poll-choices").setCustomValidity(valid ? "" : text("poll.invalid", { count: MAX_CHOICES, length: MAX_LENGTH }));
}

/** @param {import("./types.js").Client} client */
async function startPoll(client) {
  const field = (/** @type {string} */ name) => inputById("new-poll-" + name);
  await client.startPoll(field("topic").value.trim(), readChoices(), 60 * field("minutes").valueAsNumber, field("live").checked, field("multiple").checked);
  dialogById("new-poll").close();
  resetForm();
  openPanel("polls");
}

/**
 * @param {Poll} poll
 * @param {PollStatus} status
 * @param {number[]} chosen
 */
function drawPoll(poll, { voted, voters, unable }, chosen) {
  const request = text(poll.multiple ? "poll.chooseSeveral" : "poll.choose", { count: poll.choices.length });
  const hint = poll.live ? "poll.hintLive" : "poll.hint";
  listButtons().forEach((row, i) => row.setAttribute("aria-pressed", String(chosen.includes(i))));
  if (poll.live) drawCounts(listButtons(), poll);
  byId("poll-state").textContent = voted ? text("poll.voted") : request;
  byId("poll-state").classList.toggle("voted", voted);
  byId("poll-hint").textContent = text(voted && chosen.length === 0 ? "poll.votedBefore" : hint);
  byId("poll-turnout").textContent = text("poll.voters", { count: voters }) + (unable ? " · " + text("poll.unable", { count: unable }) : "");
}
