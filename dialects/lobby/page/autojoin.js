// A link with autojoin=1 joins when it is opened, and again on a reload during its meeting. A tab that the browser has restored
// shows the form, because the room may have another meeting by then. Some browsers report a restored tab as a reload, so its age counts too.

const STORAGE = "dragoman-last-contact";
const RELOAD_TIME = 60000; // ms

/** Reports whether the user has just opened or reloaded the page. It must run before the page changes its history entry. */
export function mayAutojoin() {
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  if (!history.state && navigation?.type === "navigate") return true;
  if (navigation?.type !== "reload") return false;
  try {
    return Date.now() - Number(sessionStorage.getItem(STORAGE)) < RELOAD_TIME;
  } catch {
    return false; // storage is blocked
  }
}

/** @param {() => number} lastContact returns ms since the epoch */
export function storeContactOnUnload(lastContact) {
  addEventListener("pagehide", () => {
    try {
      sessionStorage.setItem(STORAGE, String(lastContact()));
    } catch { /* storage is blocked or full */ }
  });
}
