// The dialogs that move or cancel one date of a series.

import { request } from "./api.js";
import { showTimes } from "./editor.js";
import { List } from "./list.js";
import { formatMoment, locale, text } from "./texts.js";
import { button, byId, confirmAction, create, describeMailError, dialog, handle, openDialog } from "./ui.js";

/** @import {Instance, Meeting} from "./api.js" */

const format = new Intl.DateTimeFormat(locale, { weekday: "short", day: "numeric", month: "short", year: "numeric", hour: "numeric", minute: "2-digit" });

let path = ""; // of the dates that the dialog shows
let zone = ""; // of their series
const list = new List("date-list", () => path + "?", renderDate, (a, b) => Date.parse(a.starts) - Date.parse(b.starts));

/**
 * @param {"PUT" | "DELETE"} method
 * @param {Instance} instance
 * @param {object} [times]
 */
async function changeDate(method, { date }, times) {
  const saved = await request(method, `${path}/${encodeURIComponent(date)}`, times);
  await list.load();
  byId("dates-result").textContent = text("saved");
  byId("dates-problem").textContent = describeMailError(saved);
}

/** @param {Instance} instance */
function moveDate(instance) {
  const readTimes = showTimes(instance, zone, "move-");
  byId("move-form").onsubmit = handle(async () => {
    await changeDate("PUT", instance, readTimes());
    dialog("move").close();
    byId("dates-title").focus({ preventScroll: true }); // the button's row was replaced
  });
  openDialog("move", text("dates.moveTitle", { time: formatMoment(instance.starts) }));
}

/**
 * @param {Instance} instance
 * @returns {HTMLElement}
 */
function renderDate(instance) {
  const { date, starts, ends, cancelled } = instance, when = format.formatRange(new Date(starts), new Date(ends));
  const note = cancelled ? text("dates.cancelled") : Date.parse(date) !== Date.parse(starts) && text("dates.moved", { time: formatMoment(date) });
  const actions = cancelled ? [button("dates.restore", when, () => changeDate("PUT", instance, { starts, ends }))] : [
    button("dates.move", when, () => moveDate(instance)),
    button("row.cancel", when, () => confirmAction("cancelDate", when, () => changeDate("DELETE", instance)), "plain danger"),
  ];
  return create("li", {},
    create("div", { className: "summary" }, create(cancelled ? "s" : "span", {}, when), note && create("p", { className: "hint" }, note)),
    create("div", { className: "row" }, ...actions));
}

/**
 * @param {Meeting} meeting
 * @param {string} title
 */
export async function showDates(meeting, title) {
  path = `meetings/${meeting.id}/dates`;
  zone = meeting.zone || "UTC";
  list.clear();
  await list.load();
  openDialog("dates", text("dates.title", { title }));
}
