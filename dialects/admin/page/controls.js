// Disables the controls that change something, which have data-action, while they cannot work.

/**
 * Reports whether the control's data is stale, or the key is read-only. A control with data-action="read" needs no full key.
 * @param {Element} control
 */
export function isBlocked(control) {
  if (control.closest("[data-stale], [data-off]")) return true;
  return control.getAttribute("data-action") !== "read" && document.body.hasAttribute("data-read-only");
}

/** @param {ParentNode} root */
export function syncControls(root = document) {
  for (const control of root.querySelectorAll("[data-action]")) {
    const blocked = isBlocked(control);
    if (blocked) control.setAttribute("aria-disabled", "true");
    else control.removeAttribute("aria-disabled");
    control.toggleAttribute("disabled", blocked && control !== document.activeElement); // a disabled element loses the focus
  }
}

/**
 * Marks the data in an element as stale or current.
 * @param {Element} element
 * @param {boolean} stale
 */
export function markStale(element, stale) {
  if (element.hasAttribute("data-stale") === stale) return;
  element.toggleAttribute("data-stale", stale);
  syncControls(element);
}

// The second click of a double click would repeat or revert an action that has already ended.
addEventListener("click", (e) => {
  const control = e.target instanceof Element && e.target.closest("button[data-action]");
  if (!control || e.detail < 2 && !isBlocked(control)) return;
  e.preventDefault();
  e.stopPropagation();
}, true);
