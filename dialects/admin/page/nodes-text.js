// The texts about nodes whose data a response lacks.

/** @typedef {{node: string, reason: string, version?: string, last_contact?: string}} Unanswered */

/**
 * Returns the time, with the date unless it is today.
 * @param {string | number} time
 */
export function formatMoment(time) {
  const at = new Date(time);
  return at.toDateString() === new Date().toDateString() ? at.toLocaleTimeString() : at.toLocaleString();
}

/** @param {Unanswered} missing */
function describeNode({ node, reason, version, last_contact: contact }) {
  if (reason === "old_version") return `Node ${node} runs ${version ? "version " + version : "an older version"}, which cannot report this.`;
  return `Node ${node} ${reason === "lost" ? "is lost" : "does not respond"}${contact ? ` (last contact ${formatMoment(contact)})` : ""}.`;
}

/**
 * Returns a sentence for each node, or "" if no node is missing.
 * @param {Unanswered[] | null} [list]
 */
export function describeUnanswered(list) {
  if (!list?.length) return "";
  return `${list.map(describeNode).join(" ")} ${list.length === 1 ? "Its" : "Their"} data is missing or out of date.`;
}
