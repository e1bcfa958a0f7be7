// The results of the polls that have ended, newest first.

import { byId, create } from "./elements.js";
import { formatTime, text } from "./texts.js";

/** @import {Poll} from "./poll.js" */

const MAX_RESULTS = 100;

/** @param {string} choice */
export const renderChoice = (choice) => [create("bdi", {}, choice), " ", create("b")];

/**
 * Shows the count and the bar of each choice.
 * @param {HTMLElement[]} rows with the content of renderChoice
 * @param {Poll} poll
 */
export function drawCounts(rows, { counts, voters }) {
  rows.forEach((row, i) => {
    const percent = Math.round(100 * counts[i] / Math.max(1, voters));
    row.style.setProperty("--share", `${percent}%`);
    row.querySelector("b")?.replaceChildren(text("poll.count", { count: counts[i], percent }));
  });
}

/** Like the chat, the list keeps the results of the rooms that the user has left. */
export class PollResults {
  /** @type {(Poll & {at: Date, group: string})[]} */
  #polls = [];

  get isEmpty() { return this.#polls.length === 0; }

  /**
   * @param {Poll[]} polls
   * @param {string} group their breakout room, or "" for the main room
   */
  add(polls, group) {
    const added = polls.map((p) => ({ ...p, group, at: new Date(p.started) }));
    const all = new Map([...this.#polls, ...added].map((p) => [p.id, p]));
    this.#polls = [...all.values()].sort((a, b) => b.at.getTime() - a.at.getTime()).slice(0, MAX_RESULTS);
    byId("poll-results").replaceChildren(...this.#polls.map(renderResult));
  }

  /** @returns {(Poll & {group: string})[]} */
  list() { return this.#polls; }

  /**
   * @param {string} [group] without one, the results of all rooms are deleted
   * @param {string} [before] spares the polls that have started since that time
   */
  clear(group, before = "") {
    this.#polls = group === undefined ? [] : this.#polls.filter((p) => p.group !== group || p.at.getTime() >= Date.parse(before));
    byId("poll-results").replaceChildren(...this.#polls.map(renderResult));
  }
}

/** @param {Poll & {at: Date}} poll */
function renderResult(poll) {
  const rows = poll.choices.map((choice) => create("li", {}, ...renderChoice(choice)));
  drawCounts(rows, poll);
  return create("article", { className: "poll" }, create("h3", { dir: "auto" }, poll.topic),
    create("p", {}, `${formatTime(poll.at)} · ${text("poll.voters", { count: poll.voters })}`),
    create("ul", { className: "choices" }, ...rows));
}
