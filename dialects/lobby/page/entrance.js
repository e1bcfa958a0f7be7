// The form at the entrance: who, where, in which dialect.

import { mayHost, offerSignIn, showHomeLink, storeRoom } from "./account.js";
import { ownURL, showAddress, storeOwnName } from "./address.js";
import { Attendance, restoreDevices } from "./attendance.js";
import { $, el } from "./dom.js";
import { createRoomName, isDeveloperView, isRandomName } from "./frontpage.js";
import { showLegalLinks } from "./legal.js";
import { linked } from "./links.js";
import { findObstacle, showMeetingState } from "./meetingstate.js";
import { loadPreferences, storePreferences } from "./preferences.js";
import { lookUpRoom, pickDialect } from "./rooms.js";
import { setTestMode } from "./testmark.js";
import { text as tr } from "./texts.js";

const STORAGE = "dragoman-lobby";

let nameOwner = ""; // the signed-in user's name; the form offers a stored name only to the user who has typed it
let server = { dialects: [], rooms: [] };
let followed = null; // the link that has led here, if it decides the room; see linked
let requested = ""; // the dialect that the page's URL names

export const site = { title: "Dragoman", developer: false, development: false, dialects: [] };

// accountName returns the signed-in user's name, or "".
export const accountName = () => nameOwner;

// In the developer view, tabs with different names are different persons.
const attendanceOf = (link) => new Attendance(link, site.developer ? $("name").value.trim() : "");

// fill asks the server what there is to choose from. It reports whether a link has led to a room that the user can join.
export async function fill(params) {
  const last = loadPreferences(STORAGE), signedIn = showHomeLink();
  try {
    server = await (await fetch("lobby/server.json")).json();
  } catch {
    throw new Error(tr("entrance.noServer"));
  }
  const user = await signedIn;
  nameOwner = user?.name ?? "";
  showSite(params);
  if (!site.developer && !linked(ownURL()) && (server.creates || mayHost(user))) offerStart();
  $("password").value = new URLSearchParams(location.hash.slice(1)).get("code") ?? "";
  requested = params.get("dialect") || "";
  $("rooms").replaceChildren(...server.rooms.map((r) => el("option", { value: r })));
  $("room").value = params.get("room") ?? last.room ?? (site.developer ? "demo" : "");
  // The server recognizes a room's creator by the name.
  const generated = params.has("room") && attendanceOf({ room: params.get("room") }).state.generatedName || "";
  const ownName = (last.nameOwner ?? "") === nameOwner && last.name;
  $("name").value = params.get("name") ?? (ownName || generated || nameOwner);
  if (user?.attends_only) Object.assign($("name"), { value: user.name, readOnly: true });
  restoreDevices(params, () => attendanceOf(linked(ownURL()) || { room: $("room").value.trim() }));
  $("name").onchange = () => {
    storePreferences(STORAGE, { name: $("name").value.trim(), nameOwner });
    storeOwnName($("name").value.trim());
  };
  $("room").oninput = () => { $("create").hidden = true; };
  $("have-code").onclick = askForCode;
  try {
    return await follow(linked(ownURL()));
  } finally {
    showDialects(requested || last.dialect);
    $("entrance").classList.remove("loading");
  }
}

// refreshAccount follows the end of a sign-in, so that the form does not keep that account's name. Without the account,
// a room that was started on the front page admits only by its address.
export async function refreshAccount() {
  if (!followed) await follow(linked(ownURL())).catch(() => {}); // Join reports the error
  const user = await showHomeLink(), name = user?.name ?? "";
  offerSignIn(!user);
  $("name").readOnly = !!user?.attends_only;
  if (name === nameOwner) return;
  $("name").value = nameOwner = name;
  storeOwnName(name);
}

function showSite(params) {
  site.title = server.title || site.title;
  Object.assign(site, { developer: isDeveloperView(params, server.development), development: server.development, dialects: server.dialects });
  setTestMode(site.developer);
  if (site.development && !site.developer) {
    const url = new URL(location.href);
    url.searchParams.set("view", "meeting");
    history.replaceState(history.state, "", url);
  }
  $("to-developer").hidden = $("clients-shortcut").hidden = !site.development || site.developer;
  $("to-meeting").hidden = !site.developer;
  $("site-title").textContent = document.title = site.title;
  showLegalLinks(server);
  if (server.logo) $("logo").src = $("favicon").href = "lobby/logo";
  for (const id of ["speak", "badge", "tab-wire", "tab-ways"]) $(id).hidden = !site.developer;
  if (!site.developer) return;
  $("headline").textContent = tr("developer.headline");
  $("what").textContent = tr("developer.what");
}

function offerStart() {
  $("starting").hidden = false;
  $("name").onkeydown = (e) => {
    if (e.key !== "Enter" || e.isComposing || $("room").value) return;
    e.preventDefault();
    $("start").click();
  };
  $("enter").classList.remove("primary");
  $("headline").textContent = tr("entrance.startHeadline");
  $("what").textContent = tr("entrance.startWhat");
}

// fillNewRoom fills in the form for a meeting that starts with one click. It reports whether the join must create
// the room, because the user has no account to store it with.
export async function fillNewRoom() {
  const stored = await storeRoom();
  $("room").value = stored?.room ?? createRoomName();
  $("name").value = $("name").value.trim() || stored?.name || tr("entrance.host");
  if (stored) return false;
  attendanceOf({ room: $("room").value }).store({ started: true });
  if ($("name").value === tr("entrance.host")) attendanceOf({ room: $("room").value }).store({ generatedName: $("name").value });
  return true;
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
  await followRoom(link);
  $("enter").classList.add("primary");
  $("starting").hidden = $("which").hidden = $("speak").hidden = $("room").disabled = true;
  return !$("join").hidden;
}

// followRoom shows the room of a link, and returns its state. After a sign-out, the meeting's address replaces the
// room's name. Nothing replaces a revoked link.
async function followRoom(link) {
  let room = await lookUpRoom(link);
  if (history.state && !link.invite && !link.key && !room.title && (!room.exists || room.needs_link)) {
    link = linked(location.href);
    room = await lookUpRoom(link);
  }
  if (link.invite && isInvalid(link, room)) offerSignIn(!room.account); // the host may have a replaced address
  checkRoom(link, room);
  // An account does not depend on the address, which the host can replace during the meeting.
  const isReplaceable = link.invite && (link.invite === room.address || room.link_invalid);
  if (room.account && room.room && isReplaceable) return followRoom({ room: room.room });
  followed = link;
  if (!site.developer) showAddress(followed, room);
  showRoom(followed, room);
  return room;
}

function showRoom(link, room) {
  const obstacle = obstacleOf(link, room), waits = room.waiting_room && !room.guest_key && !attendanceOf(link).state.joined;
  $("join").hidden = !!obstacle && $("admission").hidden;
  $("have-code").hidden = !obstacle || !room.needs_link || !pickDialect(server, {});
  $("have-password").hidden = !!link.key || !!room.account || !!room.no_password;
  $("headline").textContent = room.title || (obstacle ? tr("entrance.headline") : link.room) || tr("entrance.invited");
  $("what").textContent = obstacle || tr(waits ? "entrance.readyToWait" : "entrance.ready");
  showMeetingState(room.meeting);
  showBan();
  offerSignIn(!room.account && (room.needs_link || !!room.meeting && room.meeting.state !== "cancelled"));
}

// showBan leaves Join available, because only the server knows whether the ban has ended.
function showBan() {
  $("banned").hidden = !followed || !attendanceOf(followed).state.banned;
}

// refreshEntrance updates a stored meeting's state and address. After a failure the last state stays, and Join reports the error.
export async function refreshEntrance() {
  showBan();
  if (!$("schedule").hidden) await followRoom(followed).catch(() => {});
}

function askForCode() {
  $("have-code").hidden = $("have-password").open = true;
  $("join").hidden = false;
  $("have-password").firstElementChild.textContent = $("password").ariaLabel = tr("entrance.code");
  $("password").focus();
}

const isInvalid = (link, room) => room.link_invalid && !(room.exists && (room.account || attendanceOf(link).state.joined));

// A dialect's client asks for its own credential. Without any dialect, a room's name admits no guest.
function obstacleOf(link, room) {
  const obstacle = findObstacle(room, { joined: attendanceOf(link).state.joined, hasCode: $("have-password").open || !!requested });
  const hasNoClient = room.exists && !pickDialect(server, { granted: link.key || link.invite || room.account });
  return obstacle || (hasNoClient ? tr("entrance.needsLink") : "");
}

// checkRoom returns the state of a room. If there is none, it throws, and offers to create the room.
function checkRoom(link, room) {
  if (room.meeting?.state === "cancelled") return room;
  if (isInvalid(link, room)) throw new Error(tr("entrance.linkInvalid"));
  if (room.exists) return room;
  const isOver = isRandomName(link.room ?? "") && !attendanceOf(link).state.started;
  $("create").hidden = isOver || !!link.key || !link.room || !pickDialect(server, { creates: true });
  if (isOver) throw new Error(tr("entrance.over"));
  throw new Error(link.room ? tr("entrance.noRoom", { room: link.room }) : tr("refused.gone"));
}

// choice is what the form says. Where a room is asked for there may be the link to one. A room is created only
// on request, or in the developer view.
export async function choice(createRequested) {
  const current = followed && !createRequested && await followRoom(followed);
  const link = followed || linked($("room").value) || { room: $("room").value.trim() };
  const { invite, key } = link, attendance = attendanceOf(link);
  const manual = site.developer && !key && !invite, create = manual || createRequested;
  const room = create ? {} : current || checkRoom(link, await lookUpRoom(link)), obstacle = obstacleOf(link, room);
  if (!site.developer) showAddress(link, room);
  if (obstacle && room.needs_link) await follow(link); // offers to sign in or to enter a code
  if (obstacle) throw new Error($("join").hidden ? "" : obstacle);
  const name = invite ? (site.developer || requested) && server.dialects.find((d) => d.name === link.dialect)?.name
    : link.dialect || (manual ? new FormData($("join")).get("dialect") : requested);
  const dialect = name ? server.dialects.find((d) => d.name === name) : pickDialect(server, { granted: key || invite || room.account, creates: create });
  if (!dialect) throw new Error(name ? tr("entrance.needsDialect", { name }) : tr("entrance.noDialect"));
  $("create").hidden = true;
  return {
    dialect, title: room.title, attendance, link, room,
    want: { room: link.room || "", name: $("name").value.trim(), password: key || $("password").value, create, invite, key },
  };
}

// remember fills in the form the next time.
export function remember(dialect, want) {
  storeOwnName(want.name);
  if (site.developer && new URLSearchParams(location.search).has("autojoin")) return; // the link has chosen the name
  const isOwn = want.name !== tr("entrance.host"); // a typed name is already stored
  storePreferences(STORAGE, { ...(isOwn && { name: want.name, nameOwner }), ...(want.room && !want.key && { dialect, room: want.room }) });
}
