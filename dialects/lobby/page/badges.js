// The order of the header's badges.

import { byId, keepFocus } from "./elements.js";

/** Places a badge that appears after the displayed ones, so that these do not move under the pointer. */
export function appendNewBadges() {
  const observer = new MutationObserver((changes) => {
    for (const { target } of changes) {
      if (target instanceof HTMLElement && !target.hidden) keepFocus(() => byId("speaker-view").before(target));
    }
  });
  for (const badge of byId("where").querySelectorAll(".badge")) observer.observe(badge, { attributeFilter: ["hidden"] });
}
