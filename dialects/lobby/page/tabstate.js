// Carries the chat, the votes and the captions of a tab across a reload. The tab's storage holds them only from the unload of
// one page to the load of the next.

const STORAGE = "dragoman-tab-state"; // the home page deletes it at a sign-out
const RELOAD_TIME = 60000; // ms from the unload to the load. Some browsers report a restored tab as a reload
const REJOIN_TIME = 15 * 60000; // ms from leaving the meeting to the next join

/**
 * @typedef {{save: () => unknown, restore: (saved: any) => void}} Part
 * @typedef {{owner: string, left: number, parts: Record<string, unknown>}} Saved left is in ms since the epoch
 */

/**
 * @param {number} time in ms since the epoch
 * @param {number} limit in ms
 */
const isWithin = (time, limit) => Math.abs(Date.now() - time) < limit;

/** @returns {Saved | undefined} the state that the previous page has stored, if this page is its reload */
function takeStored() {
  try {
    const stored = JSON.parse(sessionStorage.getItem(STORAGE) ?? "null");
    sessionStorage.removeItem(STORAGE);
    const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    return navigation?.type === "reload" && isWithin(stored?.unloaded, RELOAD_TIME) ? stored.saved : undefined;
  } catch {
    return undefined; // storage is blocked
  }
}

/** @param {Saved | undefined} saved */
function store(saved) {
  try {
    if (saved) sessionStorage.setItem(STORAGE, JSON.stringify({ unloaded: Date.now(), saved }));
    else sessionStorage.removeItem(STORAGE);
  } catch { /* storage is blocked or full */ }
}

export class TabState {
  #parts;
  #identifyOwner;
  #previous = takeStored(); // until the next join

  /**
   * @param {Record<string, Part>} parts
   * @param {() => string} identifyOwner returns a token for the user and the meeting, or "" outside a meeting
   */
  constructor(parts, identifyOwner) {
    this.#parts = Object.entries(parts);
    this.#identifyOwner = identifyOwner;
    addEventListener("pagehide", () => store(this.#save() ?? this.#previous));
  }

  /** Restores the previous page's state if the same user has joined the same meeting, and otherwise deletes it. */
  restore() {
    const saved = this.#previous;
    this.clear();
    if (!saved || saved.owner !== this.#identifyOwner() || !isWithin(saved.left, REJOIN_TIME)) return;
    for (const [name, part] of this.#parts) if (saved.parts[name]) part.restore(saved.parts[name]);
  }

  clear() {
    this.#previous = undefined;
    store(undefined);
  }

  /** @returns {Saved | undefined} */
  #save() {
    const owner = this.#identifyOwner();
    if (!owner) return undefined;
    return { owner, left: Date.now(), parts: Object.fromEntries(this.#parts.map(([name, part]) => [name, part.save()])) };
  }
}
