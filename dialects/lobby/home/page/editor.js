// The dialog that creates and changes rooms and meetings.

import { request, roomPath } from "./api.js";
import { text } from "./texts.js";
import { byId, dialog, field, handle, openDialog, report } from "./ui.js";

/** @import {Form, Meeting, Room, User} from "./api.js" */
/** @import {TextKey} from "./texts.js" */

const MINUTE = 60_000, HOUR = 60 * MINUTE;

/**
 * Returns the address of the meeting view, which recognizes the user by the session cookie.
 * @param {{room: string}} of
 * @param {User} user
 */
export const meetingURL = (of, user) => "../../?" + new URLSearchParams({ room: of.room, name: user.name, view: "meeting" });

/**
 * Formats a time as the value of a datetime-local field.
 * @param {Date} at
 */
export const toLocalValue = (at) => new Date(+at - at.getTimezoneOffset() * MINUTE).toISOString().slice(0, 16);

/**
 * Returns the addresses in a text, which may be pasted from a mail program: "Doe, Jane" <jane@example.org>; joe@example.org
 * @param {string} list
 */
function parseAddresses(list) {
  const all = list.replace(/(?<=^|[\s,;])(?:"[^"]*"\s*|[^@<>;\n]*)<([^<>]*)>/g, " $1 ").split(/[\s,;]+/).filter(Boolean);
  const invalid = all.find((address) => !/^[^@]+@[^@]+$/.test(address));
  if (invalid) throw new Error(text("error.address", { address: invalid }));
  return all;
}

/**
 * Shows the times of a form, and returns a function that reads the changed ones. The fields have no seconds.
 * @param {Form} form
 * @returns {() => Partial<Form>}
 */
function showTimes({ starts, ends }) {
  byId("times").hidden = field("times").disabled = !starts;
  byId("fixed-times").hidden = !!starts;
  if (!starts || !ends) return () => ({});
  const start = field("starts").value = toLocalValue(new Date(starts));
  const minutes = field("minutes").value = String(Math.max(1, Math.round((Date.parse(ends) - Date.parse(starts)) / MINUTE)));
  return () => {
    if (field("starts").value === start && field("minutes").value === minutes) return {};
    const from = new Date(field("starts").value), to = new Date(+from + field("minutes").valueAsNumber * MINUTE);
    if (+to < Date.now()) throw new Error(text("error.past"));
    return { starts: from.toISOString(), ends: to.toISOString() };
  };
}

/**
 * @param {TextKey} heading
 * @param {TextKey} action
 * @param {Form} form that of a meeting has a sequence
 * @param {(form: Form) => Promise<void>} save
 */
function openEditor(heading, action, form, save) {
  const readTimes = showTimes(form);
  byId("meeting-fields").hidden = form.sequence === undefined;
  field("title").value = form.title;
  field("about").value = form.about ?? "";
  field("invitees").value = form.invitees?.join(", ") ?? "";
  field("waiting-room").checked = form.waiting_room;
  byId("save").textContent = text(action);
  byId("editor-form").onsubmit = handle(async () => {
    await save({
      ...form, ...readTimes(), title: field("title").value, about: field("about").value, waiting_room: field("waiting-room").checked,
      invitees: parseAddresses(field("invitees").value), zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    });
    dialog("editor").close();
  });
  openDialog("editor", text(heading));
  field("title").select();
}

/**
 * @param {string} method
 * @param {string} path
 * @returns {(form: Form) => Promise<void>}
 */
const saveTo = (method, path) => async (form) => report("saved", await request(method, path, form));

/** @param {User} user */
export function startMeeting(user) {
  openEditor("start", "row.start", { title: text("start.title", { name: user.name }), waiting_room: true },
    async (form) => location.assign(meetingURL(await request("POST", "rooms", form), user)));
}

export const createRoom = () => openEditor("rooms.new", "save", { title: "", waiting_room: true }, saveTo("POST", "rooms"));

/** @param {Room} room */
export const editRoom = (room) => openEditor("rooms.edit", "save", room, saveTo("PUT", roomPath(room)));

export function scheduleMeeting() {
  const next = new Date().setMinutes(0, 0, 0) + HOUR, [starts, ends] = [next, next + HOUR].map((at) => new Date(at).toISOString());
  openEditor("meetings.new", "schedule", { title: "", waiting_room: true, sequence: 0, starts, ends }, saveTo("POST", "meetings"));
}

/** @param {Meeting} meeting */
export async function editMeeting({ id }) {
  openEditor("meetings.edit", "save", await request("GET", "meetings/" + id), saveTo("PUT", "meetings/" + id));
}
