// The types of the call history, and their texts.

import { el } from "./common.js";

/**
 * @typedef {"up_kbps" | "down_kbps" | "up_loss_percent" | "down_loss_percent" | "relay_loss_percent" | "round_trip_ms" | "paused_video" | "load_percent"} Measure
 * @typedef {Record<Measure, number> & {cause?: string}} Sample
 * @typedef {{name: string, user?: string, joined: string, until: string, end?: string, reconnects: number, cause: string, impaired_seconds?: Record<string, number>}} Attendance
 * @typedef {Attendance & {id: string, room: string, room_title?: string, dialect: string, client?: string, node: string, transport: string, impaired_percent?: number, series?: {step_seconds: number, samples: Sample[] | null}}} Session
 * @typedef {Attendance & {records: Session[]}} Participant
 * @typedef {{room: string, room_title?: string, started: string, until: string, running: boolean, truncated?: boolean, participants: Participant[]}} Meeting
 */

/** @type {Record<string, string>} */
const labels = { udp: "UDP", tcp: "TCP", turn: "TURN", blocked_udp: "blocked UDP" };

/** @param {string} value a cause, a transport or the reason of an end */
export const label = (value) => labels[value] ?? value.replaceAll("_", " ");

/** @param {Attendance} a */
export const nameOf = (a) => a.name || "(no name)";

/** @param {Attendance} a */
export const endOf = (a) => a.end ? label(a.end) : "still present";

/** @param {Attendance} a */
export const isImpaired = (a) => a.cause !== "none";

/** @param {Attendance} a */
export const causeBadge = (a) => el("span", { className: isImpaired(a) ? "badge bad" : "badge" }, isImpaired(a) ? label(a.cause) : "no problem found");

/** @param {string | number} at */
export const formatTime = (at) => new Date(at).toLocaleTimeString();

/** @param {number} ms */
export function formatDuration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  return `${Math.floor(s / 3600)} h ${Math.floor(s % 3600 / 60)} min`;
}

/** @param {Attendance} a */
export const durationOf = (a) => formatDuration(Date.parse(a.until) - Date.parse(a.joined));

/** @param {Session} s */
export function impairedShareOf(s) {
  const ms = 1000 * Object.values(s.impaired_seconds ?? {}).reduce((a, b) => a + b, 0);
  return s.impaired_percent ? `${formatDuration(Math.min(ms, Date.parse(s.until) - Date.parse(s.joined)))} (${s.impaired_percent} %)` : "";
}
