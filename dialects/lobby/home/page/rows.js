// The rows of the lists of meetings, rooms and recordings.

import { request, roomPath } from "./api.js";
import { showDates } from "./dates.js";
import { editMeeting, editRoom, meetingURL } from "./editor.js";
import { showLinks } from "./links.js";
import { formatLength, renderLosses } from "./losses.js";
import { shareRecording } from "./share.js";
import { formatMoment, locale, text } from "./texts.js";
import { button, confirmAction, create, icon, report } from "./ui.js";

/** @import {Meeting, Recording, Room, User} from "./api.js" */

const maxShownAddresses = 20;

/**
 * @param {{mark: (Node | string)[], title: string, details: (string | false)[], live: string | false, waiting?: number, unsent?: number, failed?: string[], download?: HTMLElement | false, notes?: HTMLElement[]}} content
 * @param {...(HTMLElement | false)} actions
 */
function renderRow({ mark, title, details, live, waiting, unsent, failed, download, notes = [] }, ...actions) {
  return create("li", {},
    create("div", { className: "mark", ariaHidden: "true" }, ...mark),
    create("div", { className: "summary" },
      create("h4", {}, title),
      create("p", { className: "hint" }, details.filter(Boolean).join(" · ")),
      download,
      ...notes,
      !!unsent && create("p", { className: "live waiting" }, text("row.unsent", { count: unsent })),
      !!failed && create("p", { className: "live waiting" }, describeFailed(failed)),
      live && create("p", { className: "live" }, live),
      !!waiting && create("p", { className: "live waiting" }, text("row.waiting", { count: waiting }))),
    create("div", { className: "row" }, ...actions));
}

/** @param {string[]} addresses of the invitees whose mail could not be sent */
function describeFailed(addresses) {
  const shown = addresses.length > maxShownAddresses ? [...addresses.slice(0, maxShownAddresses), "…"] : addresses;
  return `${text("row.failed", { count: addresses.length })}: ${shown.join(", ")}`;
}

/** @param {Room} room */
const titleOf = (room) => room.title || text("untitled");

/** @param {Room} room */
const presenceOf = (room) => room.present > 0 && text("row.present", { count: room.present });

/**
 * @param {Room} room
 * @param {User} user
 * @param {boolean} hosts the user is the owner or a co-host
 */
function renderJoin(room, user, hosts) {
  const label = text(hosts && !room.present ? "row.start" : "row.join");
  return create("a", { className: "button", href: meetingURL(room, user), ariaLabel: `${label}: ${titleOf(room)}` }, label);
}

/**
 * @param {Room} room
 * @param {User} user
 */
export function renderRoom(room, user) {
  const withoutWaitingRoom = room.open_address ? "row.direct" : "row.uninvitedWait";
  const title = titleOf(room), details = [text(room.waiting_room ? "row.waits" : withoutWaitingRoom)];
  const remove = async () => report("deleted", await request("DELETE", roomPath(room)));
  return renderRow({ mark: [icon("people")], title, details, live: presenceOf(room), waiting: room.waiting },
    renderJoin(room, user, true),
    button("row.links", title, () => showLinks(room, title)),
    button("row.edit", title, () => editRoom(room)),
    button("row.delete", title, () => confirmAction("deleteRoom", title, remove), "plain danger"));
}

/**
 * Returns a meeting's calendar leaf and its times. An all-day meeting has the same dates in every time zone.
 * @param {Meeting} m
 */
function describeTimes(m) {
  if (m.finished) return { mark: ["–"], when: text("row.finished") };
  if (!m.starts) return { mark: [icon("people")], when: text("row.timeless") };
  const starts = new Date(m.starts), ends = Math.max(+starts, Date.parse(m.ends) - Number(m.all_day));
  /** @param {Intl.DateTimeFormatOptions} options */
  const format = (options) => new Intl.DateTimeFormat(locale, { ...options, timeZone: m.all_day ? m.zone || "UTC" : undefined });
  return {
    mark: [format({ month: "short" }).format(starts), create("b", {}, format({ day: "numeric" }).format(starts))],
    when: format({ weekday: "short", day: "numeric", month: "short", year: "numeric", ...!m.all_day && { hour: "numeric", minute: "2-digit" } }).formatRange(starts, ends),
  };
}

/**
 * @param {Meeting} m
 * @param {User} user
 */
export function renderMeeting(m, user) {
  const title = titleOf(m), { mark, when } = describeTimes(m);
  const people = m.own ? m.invited > 0 && text("row.invited", { count: m.invited }) : m.organizer && text("row.organizer", { name: m.organizer });
  const cancel = async () => report("cancelled", await request("DELETE", "meetings/" + m.id));
  const details = [when, m.repeats && text(m.repeat ? `repeat.${m.repeat}` : "row.repeats"), people, !!m.co_host && text("row.coHost")];
  const download = m.own && !!m.starts && !m.finished &&
    create("a", { className: "download", href: `api/meetings/${m.id}/calendar`, download: title + ".ics", ariaLabel: `${text("row.calendar")}: ${title}` }, text("row.calendar"));
  return renderRow({ mark, title, details, live: presenceOf(m), waiting: m.waiting, unsent: m.unsent, failed: m.failed, download },
    (!m.finished || m.present > 0) && renderJoin(m, user, m.own || !!m.co_host),
    m.own && button("row.links", title, () => showLinks(m, title)),
    m.own && button("row.edit", title, () => editMeeting(m)),
    m.own && m.repeats && !m.all_day && button("row.dates", title, () => showDates(m, title)),
    m.own && button("row.cancel", title, () => confirmAction("cancelMeeting", m.repeats ? text("row.series", { title }) : title, cancel), "plain danger"));
}

/** @param {Recording} r */
export function renderRecording(r) {
  const path = "recordings/" + r.id, when = formatMoment(r.created), subject = `${r.title}, ${when}`;
  const details = [when, r.finished && (r.playable ? formatLength(r.seconds) : text("recordings.empty")), r.state === "failed" && text("recordings.failed")];
  const live = !r.finished && text(r.state === "ending" ? "recordings.ending" : "recordings.active");
  const remove = async () => report("deleted", await request("DELETE", path));
  return renderRow({ mark: [icon("record")], title: r.title, details, live, notes: renderLosses(r.losses ?? []) },
    r.playable && button("row.play", subject, async () => location.assign((await request("POST", path + "/links?play")).url), "opens"),
    r.playable && button("row.share", subject, () => shareRecording(r)),
    r.finished && button("row.delete", subject, () => confirmAction("deleteRecording", subject, remove), "plain danger"));
}
