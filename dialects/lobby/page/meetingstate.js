// The entrance's display of a meeting's time and state.

import { language } from "../../internal/assets/page/catalog.js";
import { byId } from "./elements.js";
import { text } from "./texts.js";

/** @import {MeetingState, RoomState} from "./rooms.js" */

const states = {
  ahead: text("state.ahead"), empty: text("state.empty"), running: text("state.running"), over: text("state.over"), cancelled: text("state.cancelled"),
};

/**
 * Returns the format of a meeting's times in the viewer's zone. An all-day meeting has the same dates in every zone.
 * @param {MeetingState} meeting
 */
function formatOf({ all_day: allDay, zone }) {
  const locale = navigator.languages.find((tag) => tag.startsWith(language))?.replace(/[^a-z\d-].*/i, "") ?? language;
  return new Intl.DateTimeFormat(locale, {
    weekday: "short", day: "numeric", month: "short", year: "numeric",
    ...allDay ? { timeZone: zone || "UTC" } : { hour: "numeric", minute: "2-digit", timeZoneName: "short" },
  });
}

/** @param {MeetingState} [meeting] */
export function showMeetingState(meeting) {
  byId("schedule").hidden = !meeting;
  if (!meeting) return;
  const { state, starts, ends, skipped } = meeting, format = formatOf(meeting);
  const start = Date.parse(starts ?? ""), end = Math.max(start, Date.parse(ends) - Number(!!meeting.all_day));
  byId("when").textContent = starts ? format.formatRange(start, end) : "";
  byId("skipped").textContent = skipped ? text("state.skipped", { time: format.format(new Date(skipped)) }) : "";
  if (byId("schedule").dataset.state !== state) byId("meeting-state").textContent = states[state]; // announced only once
  byId("schedule").dataset.state = state;
}

/**
 * Returns the reason why the visitor cannot join, or "".
 * @param {RoomState} room
 * @param {{joined?: boolean, hasCode: boolean}} visitor has been inside; will enter a credential
 */
export function findObstacle(room, { joined, hasCode }) {
  if (room.meeting?.state === "cancelled") return text("entrance.cancelled");
  if (room.needs_link && !hasCode) return text("entrance.needsLink");
  return room.refused && !joined ? text("entrance.noKnocking") : "";
}
