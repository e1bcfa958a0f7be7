// Signs the user in and out, and keeps the lists current.

import { events, request } from "./api.js";
import { deleteDraft } from "./draft.js";
import { createRoom, resumeEditing, scheduleMeeting, startMeeting, toLocalValue } from "./editor.js";
import { wireLimits } from "./limits.js";
import { List } from "./list.js";
import { renderMeeting, renderRecording, renderRoom } from "./rows.js";
import { text, translatePage } from "./texts.js";
import { byId, field, handle, messageOf } from "./ui.js";

/** @import {Meeting, Room, User} from "./api.js" */

const REFRESH_INTERVAL = 10_000; // ms

/** @type {User} */
const nobody = { name: "", sends_mail: false, recordings: false };
let user = nobody;
let sessionKnown = false;
let refreshError = "";

const today = () => toLocalValue(new Date()).slice(0, 10);
const listStart = () => new Date((field("from").value || today()) + "T00:00").toISOString();

/** @param {Meeting} m */
const renderForUser = (m) => renderMeeting(m, user);

const lists = [
  new List("meetings", () => `meetings?from=${listStart()}&`, renderForUser, (a, b) => Date.parse(a.starts ?? "") - Date.parse(b.starts ?? "")),
  new List("timeless", () => "meetings?", renderForUser),
  new List("rooms", () => "rooms?", (/** @type {Room} */ room) => renderRoom(room, user)),
  new List("recordings", () => "recordings?", renderRecording),
];

/** Returns to the meeting whose entrance has offered this sign-in; see storeReturn in the lobby's account.js. */
function returnToMeeting() {
  const url = window.sessionStorage?.getItem("dragoman-return");
  if (url) location.replace(url);
}

/** @param {User} current */
function showUser(current) {
  user = current;
  if (user !== nobody) returnToMeeting();
  for (const list of lists) list.clear();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  for (const id of ["address", "link-list", "date-list"]) byId(id).replaceChildren();
  byId("sign-in").hidden = user !== nobody;
  byId("overview").hidden = byId("account").hidden = user === nobody;
  byId("user-name").textContent = user.name;
  for (const id of ["start", "schedule", "new-room"]) byId(id).hidden = !!user.attends_only;
  byId("attends-only").hidden = !user.attends_only;
  byId("recordings-card").hidden = !user.recordings;
  byId("invitees-hint").textContent = text(user.sends_mail ? "form.mailHint" : "form.noMailHint");
  byId(user === nobody ? "user" : "headline").focus();
  if (user !== nobody) resumeEditing(user);
}

/**
 * Reports whether the page shows the user of a session.
 * @param {User} current
 * @param {string} [account] a node of the previous release sends none
 */
function isShown(current, account) {
  const { account: shownAccount, ...shown } = user;
  return JSON.stringify(current) === JSON.stringify(shown) && (!account || !shownAccount || account === shownAccount);
}

/** Also detects that another tab has signed in or out. */
async function loadSession() {
  const { password, oidc, account, user: current } = await request("GET", "session");
  byId("password-form").hidden = !password;
  byId("oidc").hidden = !oidc;
  byId("methods").hidden = !password && !oidc;
  byId("sign-in-what").textContent = text(password || oidc ? "signIn.what" : "signIn.none");
  if (sessionKnown && isShown(current ?? nobody, account)) return;
  if (sessionKnown) byId("problem").textContent = current ? "" : text("error.signedOut");
  sessionKnown = true;
  showUser(current ? { ...current, account } : nobody);
}

async function refresh() {
  try {
    await loadSession();
    if (user !== nobody) await Promise.all(lists.map((list) => list.load()));
    if (byId("problem").textContent === refreshError) byId("problem").textContent = "";
  } catch (error) {
    refreshError = messageOf(error);
    if (byId("problem").textContent !== refreshError) byId("problem").textContent = refreshError; // announced only once
  }
}

async function signIn() {
  await request("POST", "session", { user: field("user").value.trim(), password: field("password").value });
  field("password").value = "";
  await loadSession();
  if (user === nobody) throw new Error(text("error.cookie"));
  await refresh();
}

async function signOut() {
  window.sessionStorage?.removeItem("dragoman-tab-state"); // see the lobby's tabstate.js
  await request("DELETE", "session");
  deleteDraft();
  showUser(nobody);
}

async function showSite() {
  const site = await (await fetch("../server.json")).json();
  if (site.title) document.title += " · " + (byId("site-title").textContent = site.title);
  byId("development").hidden = !site.development;
  for (const name of ["legal_notice", "privacy_policy"]) if (site[name]) Object.assign(byId(name), { href: site[name], hidden: false });
  if (!site.logo) return;
  byId("logo").setAttribute("src", "../logo");
  byId("favicon").setAttribute("href", "../logo");
}

function showFailedRedirect() {
  const status = new URLSearchParams(location.search).get("failed");
  if (!status) return;
  byId("problem").textContent = text(status === "429" ? "error.attempts" : "error.oidc");
  history.replaceState(null, "", location.pathname);
}

translatePage();
showFailedRedirect();
wireLimits();
field("from").value = today();
byId("from").onchange = refresh;
byId("password-form").onsubmit = handle(signIn);
byId("sign-out").onclick = handle(signOut);
byId("start").onclick = handle(startMeeting);
byId("schedule").onclick = handle(scheduleMeeting);
byId("new-room").onclick = handle(createRoom);
for (const e of document.querySelectorAll("[data-close]")) e.addEventListener("click", () => e.closest("dialog")?.close());
events.addEventListener("change", refresh);
events.addEventListener("signedout", () => showUser(nobody));
const refreshIfVisible = () => document.hidden || refresh();
document.addEventListener("visibilitychange", refreshIfVisible);
setInterval(refreshIfVisible, REFRESH_INTERVAL);
await Promise.allSettled([showSite(), refresh()]); // the page works with the default title
