// The dialog that creates and changes rooms and meetings.

import { loadAccess, readAccess, readAddresses, showAccess } from "./access.js";
import { parseAddresses } from "./addresslist.js";
import { DiscardError, request, roomPath } from "./api.js";
import { deleteDraft, findDraft, trackDraft } from "./draft.js";
import { resetLimits } from "./limits.js";
import { showMonthlyRules } from "./repetition.js";
import { formatMoment, language, text } from "./texts.js";
import { byId, confirmAction, dialog, field, handle, openDialog, report } from "./ui.js";

/** @import {Form, Instance, Meeting, Room, User} from "./api.js" */
/** @import {TextKey} from "./texts.js" */

/**
 * @typedef {object} Editor the arguments of the dialog, which a draft stores
 * @property {TextKey} heading
 * @property {TextKey} action
 * @property {Form} form that of a meeting has a sequence
 * @property {"POST" | "PUT"} method
 * @property {string} path
 */

const MINUTE = 60_000, HOUR = 60 * MINUTE;
const maxShownDates = 10;

/** @type {User} */
let signedIn;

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
 * Returns the browser's name of a time zone, or of its own.
 * @param {string} [timeZone]
 */
function resolveZone(timeZone) {
  try {
    return new Intl.DateTimeFormat("en", { timeZone }).resolvedOptions().timeZone;
  } catch {
    return timeZone;
  }
}

/**
 * Shows times in a start field and a duration field, and returns a function that reads them. The fields have no seconds.
 * @param {{starts?: string, ends?: string}} times
 * @param {string | undefined} zone of the series; the fields have that of the browser
 * @param {string} [prefix] of the fields' ids
 */
export function showTimes({ starts, ends }, zone, prefix = "") {
  if (!starts || !ends) return () => ({});
  const ownZone = resolveZone() ?? "";
  byId(prefix + "starts-label").textContent = text(resolveZone(zone) === ownZone ? "form.starts" : "form.startsIn", { zone: ownZone });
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
  const zone = form.repeat ? form.zone : resolveZone();
  const readTimes = showTimes(form, zone || "UTC"), repeat = field("repeat"), until = field("until");
  const update = () => {
    byId("until-field").hidden = byId("series-hint").hidden = until.disabled = !repeat.value;
    const start = new Date(field("starts").value);
    until.min = start.toLocaleDateString("sv", { timeZone: zone || "UTC" }); // Swedish dates have the format of ISO 8601
    showMonthlyRules(start, zone || "UTC");
  };
  repeat.value = form.repeat ?? "";
  until.value = form.until ?? "";
  repeat.onchange = field("starts").onchange = update;
  byId("series-hint").textContent = text("form.zone", { zone: zone || "UTC" });
  update();
  return () => ({ ...readTimes(!!repeat.value), zone, repeat: repeat.value, until: repeat.value && until.value });
}

/** @param {Instance} instance */
function describeChange({ date, starts, cancelled }) {
  const change = Date.parse(date) === Date.parse(starts) ? "changed" : "moved";
  return text(`discardDates.${cancelled ? "cancelled" : change}`, { time: formatMoment(date), to: formatMoment(starts) });
}

/**
 * Saves a form, and closes the editor.
 * @param {Editor} editor
 * @param {Form} form
 */
async function save({ heading, method, path }, form) {
  const saved = await request(method, path, form);
  deleteDraft();
  dialog("editor").close();
  if (heading === "start" && !saved.unknown_co_hosts) location.assign(meetingURL(saved, signedIn)); // the warning would vanish with the page
  else report("saved", saved);
}

/**
 * Saves a form. If that would discard the changes to single dates, it asks first.
 * @param {Editor} editor
 * @param {Form} form
 */
async function saveOrAsk(editor, form) {
  try {
    await save(editor, { ...form, keeps_dates: true });
  } catch (error) {
    if (!(error instanceof DiscardError)) throw error;
    const items = error.dates.slice(0, maxShownDates).map(describeChange);
    if (error.dates.length > items.length) items.push(text("discardDates.more", { count: error.dates.length - items.length }));
    confirmAction("discardDates", text("discardDates.title"), () => save(editor, form), items);
  }
}

/**
 * Returns the invitees who are no co-hosts, so that each address is in one field.
 * @param {Form} form
 */
function listPlainInvitees({ invitees = [], co_hosts: coHosts = [] }) {
  const excluded = new Set(coHosts.map((address) => address.toLowerCase()));
  return invitees.filter((address) => !excluded.has(address.toLowerCase()));
}

/**
 * @param {Editor} editor
 * @param {Record<string, string>} [values] of a draft
 */
function openEditor(editor, values) {
  const { heading, action, form } = editor;
  const readSchedule = showSchedule(form);
  byId("meeting-fields").hidden = form.sequence === undefined;
  resetLimits();
  field("title").value = form.title;
  field("about").value = form.about ?? "";
  field("invitees").value = listPlainInvitees(form).join(", ");
  field("invitees").oninput = showInviteeCount;
  showInviteeCount();
  showAccess(form);
  byId("save").textContent = text(action);
  const updateDraft = trackDraft({ account: signedIn.account, editor }, values);
  byId("editor-restored").hidden = !values;
  byId("editor-form").onsubmit = handle(() => {
    // The server creates one room for each ID. Only the first attempt chooses it, because a duplicated tab copies the draft.
    if (editor.method === "POST") form.request_id ??= crypto.getRandomValues(new Uint32Array(4)).join("-");
    updateDraft();
    return saveOrAsk(editor, {
      ...form, ...readSchedule(), title: field("title").value, about: field("about").value, ...readAccess(),
      invitees: readAddresses("invitees"), language,
    });
  });
  openDialog("editor", text(heading));
  if (!values) field("title").select();
}

/**
 * Sets the editor's user, and opens that user's draft.
 * @param {User} user
 */
export function resumeEditing(user) {
  signedIn = user;
  const draft = findDraft(user.account);
  if (draft) openEditor(draft.editor, draft.values);
}

export function startMeeting() {
  const title = text("start.title", { name: signedIn.name });
  openEditor({ heading: "start", action: "row.start", form: { title, waits: "everyone" }, method: "POST", path: "rooms" });
}

export function createRoom() {
  openEditor({ heading: "rooms.new", action: "save", form: { title: "", waits: "everyone" }, method: "POST", path: "rooms" });
}

/** @param {Room} room */
export async function editRoom(room) {
  openEditor({ heading: "rooms.edit", action: "save", form: { ...room, ...await loadAccess(room) }, method: "PUT", path: roomPath(room) });
}

export function scheduleMeeting() {
  const next = new Date().setMinutes(0, 0, 0) + HOUR, [starts, ends] = [next, next + HOUR].map((at) => new Date(at).toISOString());
  /** @type {Form} */
  const form = { title: "", waits: "everyone", sequence: 0, starts, ends };
  openEditor({ heading: "meetings.new", action: "schedule", form, method: "POST", path: "meetings" });
}

/** @param {Meeting} meeting */
export async function editMeeting({ id, room }) {
  const path = "meetings/" + id, form = await request("GET", path); // first, so that its sequence also guards the co-hosts
  openEditor({ heading: "meetings.edit", action: "save", form: { ...form, ...await loadAccess({ room }) }, method: "PUT", path });
}
