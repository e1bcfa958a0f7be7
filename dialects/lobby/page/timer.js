// The badge that shows the meeting's timer, and the moderator's dialog that starts one.

import { Clock } from "./clock.js";
import { button, byId, dialogById, inputById, keepFocus } from "./elements.js";
import { notify } from "./notices.js";
import { formatTime, text } from "./texts.js";
import { hideToast, revealToast } from "./toasts.js";

/**
 * @typedef {{id: string, title: string, break: boolean, over: boolean, stopwatch: boolean, remaining: number, readyCheck: boolean,
 *   ready: boolean}} Timer
 */

/** @param {Timer} timer */
const nameOf = (timer) => [text(timer.break ? "timer.break" : "timer.title"), timer.title].filter(Boolean).join(": ");

export class TimerBadge {
  #session;
  #clock = new Clock(byId("timer-clock"));
  /** @type {Timer | null} the running timer */
  #timer = null;
  #time = ""; // of the day, at which a countdown ends or a stopwatch has started

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    byId("timer").onclick = () => {
      this.#notify();
      revealToast("timer");
    };
    byId("start-timer").onclick = () => dialogById("new-timer").showModal();
    byId("new-timer-form").onsubmit = () => session.run((c) =>
      c.startTimer(inputById("new-timer-name").value.trim(), 60 * inputById("new-timer-minutes").valueAsNumber, inputById("new-timer-break").checked));
  }

  /** @param {Timer | null} timer */
  show(timer) {
    const was = this.#timer;
    this.#timer = timer?.over ? null : timer;
    this.update();
    if (this.#timer) return this.#showRunning(this.#timer, was);
    this.#clock.stop();
    hideToast("timer");
    if (timer && timer.id === was?.id) notify("timer", text(timer.break ? "timer.breakOver" : "timer.over"), { symbol: "timer" });
  }

  update() {
    keepFocus(() => {
      byId("timer").hidden = !this.#timer;
      byId("start-timer").hidden = !!this.#timer || !this.#session.client()?.can.activities;
    });
  }

  /**
   * @param {Timer} timer
   * @param {Timer | null} was
   */
  #showRunning(timer, was) {
    byId("timer-name").textContent = timer.title || nameOf(timer);
    this.#time = formatTime(new Date(Date.now() + timer.remaining));
    this.#clock.start(timer.remaining, timer.stopwatch);
    if (timer.id !== was?.id || timer.ready !== was.ready) this.#notify();
  }

  #notify() {
    const timer = this.#timer, { run, client } = this.#session;
    if (!timer) return;
    const actions = [
      timer.readyCheck && button(text(timer.ready ? "timer.notReady" : "timer.ready"), () => run((c) => c.setReady(timer.id, !timer.ready))),
      !!client()?.can.activities && button(text("timer.stop"), () => run((c) => c.stopTimer(timer.id))),
    ];
    notify("timer", text(timer.stopwatch ? "timer.since" : "timer.until", { name: nameOf(timer), time: this.#time }), { symbol: "timer", actions });
  }
}
