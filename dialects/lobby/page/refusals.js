// The server's reasons for refusing a join of the meeting view.

/** @type {Record<string, [string, import("./texts.js").TextKey]>} the page's code and text for a refused join */
export const refusals = {
  "unauthenticated": ["password", "refused.needsPassword"],
  "wrong secret": ["password", "refused.password"],
  "not found": ["missing", "refused.missing"],
  "room locked": ["locked", "refused.locked"],
  "room full": ["full", "refused.full"],
  "banned": ["banned", "refused.banned"],
  "closed": ["unreachable", "refused.unavailable"],
  "unavailable": ["unreachable", "refused.unavailable"],
};
