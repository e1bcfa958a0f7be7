// Repeats a request while its data is visible.

import { connection, isLive } from "./connection.js";
import { markStale } from "./controls.js";
import { formatMoment } from "./nodes-text.js";
import { currentView } from "./router.js";
import { byId } from "./table.js";
import { update } from "./update.js";

const staleAfter = 3; // intervals without a refresh

/** @param {string} view */
export const inView = (view) => () => currentView() === view;

/**
 * Starts polling, and returns a function that refreshes immediately. A failure marks the notice's parent as stale.
 * @param {string} notice the ID of the element that shows a failure
 * @param {() => boolean} isShown
 * @param {(signal: AbortSignal) => Promise<void>} load
 */
export function poll(notice, isShown, load, interval = 2000) {
  const area = /** @type {HTMLElement} */ (byId(notice).parentElement);
  /** @type {AbortController | null} */
  let running = null;
  let loadedAt = 0;

  async function refresh() {
    running?.abort();
    running = null;
    if (document.hidden || !isLive() || !isShown()) return;
    const { signal } = running = new AbortController();
    if (loadedAt && Date.now() - loadedAt > staleAfter * interval) markStale(area, true);
    const failure = await load(signal).then(() => "", (/** @type {Error} */ error) => error.message);
    if (signal.aborted) return;
    running = null;
    if (!isLive()) return; // the whole page is marked
    if (!failure) loadedAt = Date.now();
    markStale(area, failure !== "");
    update(notice, failure && `Cannot update this view: ${failure}.${loadedAt ? ` Last update: ${formatMoment(loadedAt)}.` : ""}`);
  }

  /** Starts again with another subject, or after a sign-out. */
  function restart() {
    loadedAt = 0;
    markStale(area, false);
    update(notice);
    return refresh();
  }

  setInterval(() => running || refresh(), interval);
  addEventListener("hashchange", refresh);
  document.addEventListener("visibilitychange", refresh);
  connection.addEventListener("live", refresh);
  connection.addEventListener("locked", restart);
  return Object.assign(refresh, { restart });
}

/**
 * Returns a function that schedules a drawing. Many changes share one, which takes at most a quarter of the time.
 * @param {() => void} draw
 */
export function throttle(draw) {
  let scheduled = false, earliest = 0;
  return () => {
    if (scheduled) return;
    scheduled = true;
    setTimeout(() => {
      const start = performance.now();
      scheduled = false;
      if (document.body.dataset.state === "open") draw();
      earliest = start + Math.max(50, 4 * (performance.now() - start));
    }, earliest - performance.now());
  };
}
