// The dialog that creates and changes rooms and meetings.

import { loadAccess, readAccess, readAddresses, showAccess } from "./access.js";
import { parseAddresses } from "./addresslist.js";
import { request, roomPath } from "./api.js";
import { resetLimits } from "./limits.js";
import { showMonthlyRules } from "./repetition.js";
import { language, text } from "./texts.js";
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

/** Shows how the list of invitees is understood. */
function showInviteeCount() {
  const { addresses, headings } = parseAddresses(field("invitees").value);
  const skipped = headings.length ? " " + text("form.skipped", { lines: headings.join(", ") }) : "";
  byId("invitees-count").textContent = addresses.length ? text("form.addresses", { count: addresses.length }) + skipped : "";
}

/**
 * Shows times in a start field and a duration field, and returns a function that reads them. The fields have no seconds.
 * @param {{starts?: string, ends?: string}} times
 * @param {string} [prefix] of the fields' ids
 */
export function showTimes({ starts, ends }, prefix = "") {
  if (!starts || !ends) return () => ({});
  const start = field(prefix + "starts"), minutes = field(prefix + "minutes"), readFields = () => `${start.value} ${minutes.value}`;
  start.value = toLocalValue(new Date(starts));
  minutes.value = String(Math.max(1, Math.round((Date.parse(ends) - Date.parse(starts)) / MINUTE)));
  const shown = readFields();
  return (allowsPast = false) => {
    if (readFields() === shown) return { starts, ends };
    const from = new Date(start.value), to = new Date(+from + minutes.valueAsNumber * MINUTE);
    if (+to < Date.now() && !allowsPast) throw new Error(text("error.past"));
    return { starts: from.toISOString(), ends: to.toISOString() };
  };
}

/**
 * Shows the times and the repetition of a form, and returns a function that reads them. A series keeps its time zone while its
 * host travels.
 * @param {Form} form
 * @returns {() => Partial<Form>}
 */
function showSchedule(form) {
  byId("times").hidden = field("times").disabled = !form.starts;
  byId("fixed-times").hidden = !!form.starts;
  if (!form.starts) return () => ({});
  const readTimes = showTimes(form), repeat = field("repeat"), until = field("until");
  const zone = form.repeat ? form.zone : Intl.DateTimeFormat().resolvedOptions().timeZone;
  const update = () => {
    byId("until-field").hidden = byId("series-hint").hidden = until.disabled = !repeat.value;
    until.min = field("starts").value.slice(0, 10);
    showMonthlyRules(new Date(field("starts").value), zone || "UTC");
  };
  repeat.value = form.repeat ?? "";
  until.value = form.until ?? "";
  repeat.onchange = field("starts").onchange = update;
  byId("series-hint").textContent = text("form.zone", { zone: zone || "UTC" });
  update();
  return () => ({ ...readTimes(!!repeat.value), zone, repeat: repeat.value, until: repeat.value && until.value });
}

/**
 * @param {TextKey} heading
 * @param {TextKey} action
 * @param {Form} form that of a meeting has a sequence
 * @param {(form: Form) => Promise<void>} save
 */
function openEditor(heading, action, form, save) {
  const readSchedule = showSchedule(form);
  byId("meeting-fields").hidden = form.sequence === undefined;
  resetLimits();
  field("title").value = form.title;
  field("about").value = form.about ?? "";
  field("invitees").value = form.invitees?.join(", ") ?? "";
  field("invitees").oninput = showInviteeCount;
  showInviteeCount();
  showAccess(form);
  byId("save").textContent = text(action);
  byId("editor-form").onsubmit = handle(async () => {
    await save({
      ...form, ...readSchedule(), title: field("title").value, about: field("about").value, ...readAccess(),
      invitees: readAddresses("invitees"), language,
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
  openEditor("start", "row.start", { title: text("start.title", { name: user.name }), waits: "everyone" }, async (form) => {
    const saved = await request("POST", "rooms", form);
    if (saved.unknown_co_hosts) report("saved", saved); // the warning would vanish with the page; the room is in the list
    else location.assign(meetingURL(saved, user));
  });
}

export const createRoom = () => openEditor("rooms.new", "save", { title: "", waits: "everyone" }, saveTo("POST", "rooms"));

/** @param {Room} room */
export const editRoom = async (room) => openEditor("rooms.edit", "save", { ...room, ...await loadAccess(room) }, saveTo("PUT", roomPath(room)));

export function scheduleMeeting() {
  const next = new Date().setMinutes(0, 0, 0) + HOUR, [starts, ends] = [next, next + HOUR].map((at) => new Date(at).toISOString());
  openEditor("meetings.new", "schedule", { title: "", waits: "everyone", sequence: 0, starts, ends }, saveTo("POST", "meetings"));
}

/** @param {Meeting} meeting */
export async function editMeeting({ id, room }) {
  const form = await request("GET", "meetings/" + id); // first, so that its sequence also guards the co-hosts
  openEditor("meetings.edit", "save", { ...form, ...await loadAccess({ room }) }, saveTo("PUT", "meetings/" + id));
}
