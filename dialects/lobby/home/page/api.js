// The client of the page's API, and the types of its documents.

import { formatNotice, loadServerTexts } from "../../../internal/assets/page/catalog.js";
import { text } from "./texts.js";

/**
 * @typedef {{account?: string, name: string, sends_mail: boolean, recordings: boolean, attends_only?: boolean}} User
 * @typedef {{room: string, title: string, waiting_room: boolean, open_address?: boolean, present: number, waiting?: number}} Room
 * @typedef {Room & {id: string, starts?: string, ends: string, zone?: string, all_day: boolean, repeats: boolean, repeat?: Repetition, finished?: boolean, own: boolean, co_host?: boolean, organizer: string, invited: number, unsent?: number, failed?: string[]}} Meeting
 * @typedef {Access & {title: string, about?: string, starts?: string, ends?: string, zone?: string, invitees?: string[], sequence?: number, repeat?: string, until?: string, language?: string, keeps_dates?: boolean, request_id?: string}} Form
 * @typedef {"everyone" | "uninvited" | "nobody" | "invitees_wait" | "invitees_enter"} Waits
 * @typedef {{waits: Waits, co_hosts?: string[], by_id?: boolean}} Access
 * @typedef {{room: string, mail_error?: string, mail_reason?: import("../../../internal/assets/page/catalog.js").Notice, not_notified?: string[], unknown_co_hosts?: string[]}} Saved
 * @typedef {"daily" | "weekdays" | "weekly" | "biweekly" | "monthly" | "monthly_weekday" | "monthly_last_weekday"} Repetition
 * @typedef {{date: string, starts: string, ends: string, cancelled: boolean}} Instance date is the original start
 * @typedef {{url: string, knocking: boolean}} Address
 * @typedef {{id: string, url?: string, mailed_to?: string, created?: string, expires?: string}} Link
 * @typedef {{id: string, title: string, created: string, seconds: number, state: string, finished: boolean, playable: boolean, losses?: import("./losses.js").Loss[]}} Recording
 */

/** Dispatches "change" after a successful change, and "signedout" when the server has refused the session. */
export const events = new EventTarget();

/** @type {Record<number, import("./texts.js").TextKey | undefined>} */
const failures = { 401: "error.password", 404: "error.gone", 409: "error.conflict", 503: "error.unavailable" };

const headers = { "Content-Type": "application/json", "Dragoman-Repetitions": "all" }; // only a node of the previous release reads the second

/** The refusal of a form that would discard the changes to single dates. */
export class DiscardError extends Error {
  /** @param {Instance[]} dates */
  constructor(dates) {
    super(text("discardDates.effect"));
    this.dates = dates;
  }
}

/**
 * @param {number} status
 * @param {{error: string, reason?: Saved["mail_reason"], discarded?: Instance[]}} doc
 * @param {boolean} signsIn
 */
function createError(status, { error, reason, discarded }, signsIn) {
  if (discarded) return new DiscardError(discarded);
  const known = signsIn && status === 429 ? "error.attempts" : failures[status];
  return new Error(text(known ?? "error.other", { reason: formatNotice(reason) ?? error }));
}

/**
 * Sends a request and returns the response's document. It throws an error whose message is for the user.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<any>}
 */
export async function request(method, path, body) {
  let response, doc;
  try {
    response = await fetch("api/" + path, { method, body: body && JSON.stringify(body), headers });
    doc = await response.json();
  } catch (cause) {
    throw new Error(text("error.unavailable"), { cause });
  }
  if (doc?.mail_reason || doc?.reason && !failures[response.status]) await loadServerTexts();
  if (response.ok) {
    if (method !== "GET" && path !== "session") events.dispatchEvent(new Event("change"));
    return doc;
  }
  const signsIn = method === "POST" && path === "session";
  if (response.status === 401 && !signsIn) {
    events.dispatchEvent(new Event("signedout"));
    throw new Error(text("error.signedOut"));
  }
  throw createError(response.status, doc, signsIn);
}

/** @param {{room: string}} of */
export const roomPath = (of) => "rooms/" + encodeURIComponent(of.room);
