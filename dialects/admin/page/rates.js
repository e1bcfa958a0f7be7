// Computes and formats rates.

/** @param {number} bits per second */
export function formatBitrate(bits) {
  if (bits < 1e6) return `${Math.round(bits / 1e3)} kbit/s`;
  return bits < 1e9 ? `${(bits / 1e6).toFixed(1)} Mbit/s` : `${(bits / 1e9).toFixed(2)} Gbit/s`;
}

/** @param {number} [ms] */
export const formatMillis = (ms) => !ms ? "–" : ms < 1 ? "< 1 ms" : `${Math.round(ms)} ms`;

/** @param {number} n */
export const formatPercent = (n) => `${n.toFixed(1)} %`;

const minPeriod = 1000, maxPeriod = 10000; // ms between two readings

/** Derives rates from successive readings of counters. */
export class Meter {
  at = -Infinity;
  /** @type {Map<string, number>} */
  counters = new Map();
  /** @type {Map<string, number>} per second; absent for a counter that is new or has restarted */
  rates = new Map();

  /** @param {[string, number][]} counters */
  read(counters) {
    const now = performance.now(), period = now - this.at;
    if (period < minPeriod) return;
    this.rates.clear();
    for (const [name, count] of counters) {
      const before = this.counters.get(name) ?? Infinity;
      if (count >= before && period <= maxPeriod) this.rates.set(name, 1000 * (count - before) / period);
    }
    this.at = now;
    this.counters = new Map(counters);
  }

  /** @param {string} name of a counter of bytes */
  formatBitrate(name) {
    const rate = this.rates.get(name);
    return rate === undefined ? "" : formatBitrate(8 * rate);
  }
}
