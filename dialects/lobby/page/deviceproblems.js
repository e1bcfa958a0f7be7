// Why a camera, a microphone or a screen is not sent, and the message that names a step against it.

import { text } from "./texts.js";

/** @typedef {import("./types.js").Kind} Kind */

/**
 * @typedef {object} Problem
 * @property {"insecure" | "blocked" | "system" | "missing" | "unplugged" | "busy" | "cannotBlur" | "ready"} cause with "ready",
 *   the cause has ended, and the device waits for the user to turn it on
 * @property {string} [name] of the device, if the browser has revealed it
 */

/**
 * Classifies an error of getUserMedia or getDisplayMedia.
 * @param {unknown} error
 * @returns {Problem["cause"]}
 */
export function findCause(error) {
  if (!navigator.mediaDevices) return "insecure";
  const { name, message } = Object(error);
  // Only the message distinguishes Chromium's "Permission denied by system".
  if (name === "NotAllowedError" || name === "SecurityError") return /system/i.test(message) ? "system" : "blocked";
  return name === "NotFoundError" || name === "OverconstrainedError" ? "missing" : "busy";
}

/**
 * @param {Kind} kind
 * @param {Problem} [problem]
 */
export function describeProblem(kind, problem) {
  if (!problem) return "";
  const { cause } = problem, name = problem.name || text(`device.unnamed.${kind}`);
  if (cause === "insecure") return text("device.insecure");
  if (cause === "cannotBlur") return text("device.cannotBlur");
  if (cause === "unplugged") return text("device.unplugged", { name });
  return text(`device.${cause}.${kind}`, { name });
}

/**
 * Returns the message for an error of getDisplayMedia. It is empty if the user has closed the browser's dialog.
 * @param {unknown} error
 */
export function describeScreenFailure(error) {
  const cause = findCause(error);
  if (cause === "blocked") return "";
  return cause === "busy" ? text("device.busy.screen") : text("device.system.screen"); // Firefox finds no screen if the system refuses it
}

/**
 * Returns what remains of a problem after a device was plugged in or unplugged.
 * @param {Problem} problem
 * @param {{label: string} | undefined} device the one that the page would open now
 * @param {{label: string} | undefined} required the camera that no other may replace
 * @returns {Problem}
 */
export function reviseProblem(problem, device, required) {
  const { cause, name } = problem;
  if (cause === "insecure" || cause === "blocked") return problem;
  if (!device) return required ? { cause: "unplugged", name: required.label } : { cause: "missing" };
  const isAnother = cause === "busy" && name && device.label && device.label !== name;
  return isAnother || ["missing", "unplugged", "ready"].includes(cause) ? { cause: "ready", name: device.label } : problem;
}
