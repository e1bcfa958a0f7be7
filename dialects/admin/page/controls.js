// Disables the controls that change something, which have data-action, while they cannot work.

/**
 * Reports whether the key is read-only, or the control's data is stale.
 * @param {Element} control
 */
export const isBlocked = (control) => control.closest("[data-stale], [data-read-only], [data-off]") !== null;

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
