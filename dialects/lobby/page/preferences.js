// Settings that the browser stores between visits. If it blocks storage, the page works without them.

/**
 * @param {string} name
 * @returns {Record<string, string | undefined>}
 */
export function loadPreferences(name) {
  try {
    return { ...JSON.parse(localStorage.getItem(name) ?? "{}") };
  } catch {
    return {};
  }
}

/**
 * @param {string} name
 * @param {Record<string, string | undefined>} changes
 */
export function storePreferences(name, changes) {
  try {
    localStorage.setItem(name, JSON.stringify({ ...loadPreferences(name), ...changes }));
  } catch { /* storage is blocked or full */ }
}
