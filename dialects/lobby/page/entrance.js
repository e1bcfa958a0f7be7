// The form at the entrance: who, where, in which dialect.

import { Attendance, restoreDevices } from "./attendance.js";
import { $, el } from "./dom.js";
import { linked } from "./links.js";
import { loadPreferences, storePreferences } from "./preferences.js";
import { lookUpRoom, pickDialect } from "./rooms.js";
import { text as tr } from "./texts.js";

const STORAGE = "dragoman-lobby";

let server = { dialects: [], rooms: [] };
let followed = null; // the link that has led here, if it decides the room; see linked
let requested = ""; // the dialect that the page's URL names

export const site = { title: "Dragoman", developer: false };

// In the developer view, tabs with different names are different persons.
const attendanceOf = (link) => new Attendance(link, site.developer ? $("name").value.trim() : "");

// fill asks the server what there is to choose from. It reports whether a link has led to an existing room.
export async function fill(params) {
  const last = loadPreferences(STORAGE);
  try {
    server = await (await fetch("lobby/server.json")).json();
  } catch {
    throw new Error(tr("entrance.noServer"));
  }
  showSite(params.get("view"));
  requested = params.get("dialect") || "";
  $("rooms").replaceChildren(...server.rooms.map((r) => el("option", { value: r })));
  $("room").value = params.get("room") ?? last.room ?? (site.developer ? "demo" : "");
  $("name").value = params.get("name") ?? last.name ?? "";
  restoreDevices(params, () => attendanceOf(linked(location.href) || { room: $("room").value.trim() }));
  $("name").onchange = () => storePreferences(STORAGE, { name: $("name").value.trim() });
  $("room").oninput = () => { $("create").hidden = true; };
  try {
    return await follow(linked(location.href));
  } finally {
    showDialects(requested || last.dialect);
    $("entrance").classList.remove("loading");
  }
}

function showSite(view) {
  site.title = server.title || site.title;
  site.developer = view ? view === "developer" : server.development;
  $("site-title").textContent = document.title = site.title;
  if (server.logo) $("logo").src = $("favicon").href = "lobby/logo";
  for (const id of ["speak", "badge", "tab-wire", "tab-ways"]) $(id).hidden = !site.developer;
  if (!site.developer) return;
  $("headline").textContent = tr("developer.headline");
  $("what").textContent = tr("developer.what");
}

function showDialects(wanted) {
  $("dialects").replaceChildren(...server.dialects.map((d, i) => {
    const radio = el("input", { type: "radio", name: "dialect", value: d.name });
    radio.checked = server.dialects.some((x) => x.name === wanted) ? d.name === wanted : i === 0;
    return el("label", {}, radio, el("span", {}, d.title));
  }));
}

// follow shows who has followed a link what is left to say. In the developer view, a room's name only fills in the form.
async function follow(link) {
  if (!link || site.developer && !link.invite && !link.key) return false;
  const room = await checkRoom(link);
  followed = link;
  $("which").hidden = $("speak").hidden = $("room").disabled = true;
  $("have-password").hidden = !!link.key || !!room.account;
  $("headline").textContent = room.title || link.room || tr("entrance.invited");
  $("what").textContent = tr(room.waiting_room && !room.guest_key && !attendanceOf(link).state.joined ? "entrance.readyToWait" : "entrance.ready");
  return true;
}

// checkRoom returns the state of a room. If there is none, it throws, and offers to create the room.
async function checkRoom(link) {
  const room = await lookUpRoom(link);
  if (room.link_invalid && !(room.exists && (room.account || attendanceOf(link).state.joined))) throw new Error(tr("entrance.linkInvalid"));
  if (room.exists) return room;
  $("create").hidden = !!link.key || !link.room || !pickDialect(server, { creates: true });
  throw new Error(link.room ? tr("entrance.noRoom", { room: link.room }) : tr("refused.gone"));
}

// choice is what the form says. Where a room is asked for there may be the link to one. A room is created only
// on request, or in the developer view.
export async function choice(createRequested) {
  const link = followed || linked($("room").value) || { room: $("room").value.trim() };
  const { invite, key } = link, attendance = attendanceOf(link);
  const manual = site.developer && !key && !invite, create = manual || createRequested, room = create ? {} : await checkRoom(link);
  const name = invite ? (site.developer || requested) && server.dialects.find((d) => d.name === link.dialect)?.name
    : link.dialect || (manual ? new FormData($("join")).get("dialect") : requested);
  const dialect = name ? server.dialects.find((d) => d.name === name) : pickDialect(server, { granted: key || invite || room.account, creates: create });
  if (!dialect) throw new Error(name ? tr("entrance.needsDialect", { name }) : tr("entrance.noDialect"));
  $("create").hidden = true;
  const guestKey = room.link_invalid ? undefined : room.guest_key || key; // an expired key may be a moderator's
  return {
    dialect, title: room.title, attendance,
    want: { room: link.room || "", name: $("name").value.trim(), password: key || $("password").value, create, invite, key },
    access: { room: link.room, invite, guestKey, account: room.account, needsPassword: !guestKey && !!room.password },
  };
}

// remember fills in the form the next time.
export function remember(dialect, want) {
  storePreferences(STORAGE, { name: want.name, ...(want.room && !want.key && { dialect, room: want.room }) });
}
