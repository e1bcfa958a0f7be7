// Keeps the screen on. The browser releases the lock in the background, and Safari may grant it only after a click.

export class ScreenLock {
  #wanted = false;
  #requesting = false;
  /** @type {WakeLockSentinel | undefined} */
  #lock;

  constructor() {
    for (const event of ["visibilitychange", "click"]) document.addEventListener(event, () => this.hold(this.#wanted));
  }

  /** @param {boolean} wanted */
  async hold(wanted) {
    this.#wanted = wanted;
    if (!("wakeLock" in navigator) || this.#requesting) return;
    if (wanted && !document.hidden && this.#lock?.released !== false) {
      this.#requesting = true;
      this.#lock = await navigator.wakeLock.request("screen").catch(() => undefined); // refused to save power
      this.#requesting = false;
    }
    if (!this.#wanted) await this.#lock?.release();
  }
}
