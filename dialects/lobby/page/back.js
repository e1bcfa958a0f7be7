// Keeps the browser's Back from ending a call. Joining duplicates the tab's history entry, and marks the first of the two.
// A beforeunload handler would not do: iOS ignores it, and elsewhere it also delays a reload and the closing of the tab,
// while the devices keep sending.

import { byId } from "./elements.js";
import { closeSide } from "./tabs.js";

let inside = false; // from joining until leaving
let duplicated = false; // the previous entry is a marked one of this document
/** @type {{state: unknown, url: string}} the unmarked entry, whose address and link may have changed since it was added */
let latest = { state: null, url: "" };

/**
 * Follows the page's state. Call it while the click on Join is handled, because browsers skip an entry that was added
 * without a gesture.
 * @param {boolean} on
 */
export function guardBack(on) {
  inside = on;
  if (history.state?.beforeJoin) return; // the return from Back is pending
  latest = { state: history.state, url: location.href };
  if (!on || duplicated) return;
  duplicated = true;
  history.replaceState({ ...history.state, beforeJoin: true }, "");
  history.pushState(latest.state, "");
}

/** @param {() => void} ask asks whether the user wants to leave */
export function wireBack(ask) {
  const { beforeJoin, ownURL } = history.state ?? {};
  if (beforeJoin) history.replaceState(ownURL ? { ownURL } : null, ""); // opened from the list of entries
  addEventListener("popstate", () => {
    if (!history.state?.beforeJoin) return;
    if (!inside) return skipEntry();
    history.forward(); // after a new entry, Chromium would skip both at the next Back
    if (!closeTopmost()) ask();
  });
}

/** Continues to the previous page. If there is none, the tab stays at this entry, which must then be current. */
function skipEntry() {
  duplicated = false;
  history.replaceState(latest.state, "", latest.url);
  history.back();
}

/** Closes a dialog or else the side panel, and reports whether one was open. */
function closeTopmost() {
  const dialog = document.activeElement?.closest("dialog[open]") ?? document.querySelector("dialog[open]");
  if (dialog instanceof HTMLDialogElement) dialog.close();
  else if (!byId("meeting").hidden && !byId("side").hidden) closeSide();
  else return false;
  return true;
}
