// Elements, error reporting and the confirmation dialog.

import { formatNotice } from "../../../internal/assets/page/catalog.js";
import { text } from "./texts.js";

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** @param {string} id */
export const dialog = (id) => /** @type {HTMLDialogElement} */ (byId(id));

/**
 * Creates an element. A string becomes a text node, so it is never parsed as HTML.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Partial<HTMLElementTagNameMap[T]>} properties
 * @param {...(Node | string | undefined | false)} children
 */
export function create(tag, properties, ...children) {
  const e = document.createElement(tag);
  Object.assign(e, properties);
  for (const child of children) if (child) e.append(child);
  return e;
}

/** @param {string} name of a symbol in the lobby's icons.svg */
export function icon(name) {
  const [svg, use] = ["svg", "use"].map((tag) => document.createElementNS("http://www.w3.org/2000/svg", tag));
  use.setAttribute("href", "../icons.svg#" + name);
  svg.append(use);
  return svg;
}

/** @param {unknown} error */
export const messageOf = (error) => error instanceof Error ? error.message : String(error);

/**
 * Returns an event handler that runs one action at a time, and shows its error in the dialog, the form or the page.
 * @param {() => unknown} action
 * @returns {(event: Event) => Promise<void>}
 */
export const handle = (action) => async (event) => {
  event.preventDefault();
  const source = /** @type {HTMLElement} */ (event.currentTarget);
  if (source.ariaBusy) return;
  const alert = (source.closest("dialog") ?? source.closest("form"))?.querySelector("[role=alert]") ?? byId("problem");
  alert.textContent = "";
  source.ariaBusy = "true";
  try {
    await action();
  } catch (error) {
    (source.getClientRects().length ? alert : byId("problem")).textContent = messageOf(error);
  } finally {
    source.ariaBusy = null;
  }
};

/**
 * Creates a button whose accessible name includes its subject.
 * @param {import("./texts.js").TextKey} label
 * @param {string} subject
 * @param {() => unknown} action
 */
export const button = (label, subject, action, className = "plain") =>
  create("button", { type: "button", className, ariaLabel: `${text(label)}: ${subject}`, onclick: handle(action) }, text(label));

/**
 * Opens a dialog without the messages of its last use.
 * @param {string} id
 * @param {string} title
 */
export function openDialog(id, title) {
  for (const e of dialog(id).querySelectorAll("[role=alert], [role=status]")) e.textContent = "";
  byId(id + "-title").textContent = title;
  dialog(id).showModal();
  dialog(id).scrollTop = 0;
}

/** Returns the heading of the open dialog or of the page, which takes the focus from an element that disappears. */
export const findHeading = () => byId(document.querySelector("dialog[open] h2")?.id ?? "headline");

/**
 * Runs an irreversible action after the user has confirmed it.
 * @param {"deleteRoom" | "cancelMeeting" | "deleteRecording" | "revokeLink" | "replaceLink" | "revokeShare" | "revokeShares" | "replaceAddress" | "cancelDate" | "discardInput" | "discardDates"} kind
 * @param {string} subject
 * @param {() => Promise<unknown>} action
 * @param {string[]} [items] the affected things
 */
export function confirmAction(kind, subject, action, items = []) {
  byId("confirm-items").replaceChildren(...items.map((item) => create("li", {}, item)));
  byId("confirm-text").textContent = text(`${kind}.effect`);
  byId("confirm-back").textContent = text(kind === "discardInput" ? "discardInput.keep" : "back"); // Back has opened that question
  byId("confirm-ok").textContent = text(kind);
  byId("confirm-form").onsubmit = handle(async () => {
    await action();
    dialog("confirm").close();
    findHeading().focus({ preventScroll: true }); // the button's row disappears
  });
  openDialog("confirm", subject);
}

/** @type {Record<string, import("./texts.js").TextKey>} by the server's message */
const mailFailures = {
  "the mail server did not accept the mail": "error.mailRefused",
  "the account's mail address is not verified (oidc.trust_mail)": "error.mailUnverified",
};

/** @param {import("./api.js").Saved | null} saved */
export function describeMailError(saved) {
  const { mail_error: cause, not_notified: addresses = [] } = saved ?? {};
  const reason = cause && mailFailures[cause] ? text(mailFailures[cause]) : formatNotice(saved?.mail_reason) ?? cause;
  return reason ? text(addresses.length ? "error.mailTo" : "error.mail", { reason, addresses: addresses.join(", ") }) : "";
}

let statusTimer = 0;

/**
 * Reports the result of a change.
 * @param {import("./texts.js").TextKey} success
 * @param {import("./api.js").Saved | null} saved
 */
export function report(success, saved) {
  const unknown = saved?.unknown_co_hosts, warning = unknown ? text("error.coHosts", { addresses: unknown.join(", "), count: unknown.length }) : "";
  if (warning || saved?.mail_error) byId("problem").textContent = `${warning} ${describeMailError(saved)}`.trim();
  byId("status").textContent = text(success);
  clearTimeout(statusTimer);
  statusTimer = window.setTimeout(() => { byId("status").textContent = ""; }, 4000);
}
