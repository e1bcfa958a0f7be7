// The page's texts, in the browser's language.

import { locale, textsOf } from "../../internal/assets/page/catalog.js";

/** @typedef {Parameters<typeof text>[0]} TextKey */

export { locale };

export const text = textsOf("player.");

/** @param {string} time in the format of RFC 3339 */
export const formatDate = (time) => new Date(time).toLocaleString(locale, { dateStyle: "long", timeStyle: "short" });

/** @param {number} seconds */
export function formatPosition(seconds) {
  const parts = [seconds / 3600, seconds / 60 % 60, seconds % 60].map((n) => String(Math.floor(n)).padStart(2, "0"));
  return parts.slice(seconds < 3600 ? 1 : 0).join(":").replace(/^0/, "");
}

/** @param {number} bytes */
export function formatSize(bytes) {
  const power = bytes < 1e6 ? 1 : bytes < 1e9 ? 2 : 3;
  const unit = ["kilobyte", "megabyte", "gigabyte"][power - 1];
  return (bytes / 1000 ** power).toLocaleString(locale, { style: "unit", unit, maximumSignificantDigits: 3 });
}

/** @param {number} ms the length of a gap */
export function formatLength(ms) {
  const seconds = Math.max(1, Math.round(ms / 1000)), isShort = seconds < 120;
  return (isShort ? seconds : Math.round(seconds / 60)).toLocaleString(locale, { style: "unit", unit: isShort ? "second" : "minute", unitDisplay: "long" });
}
