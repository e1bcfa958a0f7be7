// A time that counts down or up.

const DATE_PRECISION = 1000; // ms

/** @param {number} seconds */
export function formatClock(seconds) {
  const pad = (/** @type {number} */ n) => String(n).padStart(2, "0");
  const hours = Math.floor(seconds / 3600), minutes = Math.floor(seconds / 60) % 60;
  return `${hours ? `${hours}:${pad(minutes)}` : minutes}:${pad(seconds % 60)}`;
}

/** Returns the ms by which the server's clock is ahead of the device's; 0 if they agree or the request fails. */
export async function measureClockOffset() {
  const sent = Date.now(), response = await fetch("lobby/server.json", { method: "HEAD", cache: "no-store" }).catch(() => {});
  const date = Date.parse(response?.headers.get("Date") ?? ""), received = Date.now();
  const differs = date > received || date + DATE_PRECISION < sent;
  return differs ? date + DATE_PRECISION / 2 - (sent + received) / 2 : 0;
}

export class Clock {
  #element;
  #timer = 0;

  /** @param {HTMLElement} element */
  constructor(element) { this.#element = element; }

  /**
   * @param {number} remaining in ms; negative for a stopwatch
   * @param {boolean} [stopwatch]
   */
  start(remaining, stopwatch = false) {
    const zero = Date.now() + remaining; // performance.now may pause while the device sleeps
    const draw = () => {
      const left = Math.ceil((zero - Date.now()) / 1000);
      this.#element.textContent = formatClock(Math.max(0, stopwatch ? -left : left));
    };
    this.stop();
    this.#timer = window.setInterval(draw, 250);
    draw();
  }

  stop() {
    clearInterval(this.#timer);
    this.#element.textContent = "";
  }
}
