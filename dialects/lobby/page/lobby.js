// The lobby: who, where, in which dialect; then the meeting.

import { loadServerTexts } from "../../internal/assets/page/catalog.js";
import { $ } from "./dom.js";
import { Frames, WAITS } from "./wire.js";
import { Panel } from "./panel.js";
import { Stage } from "./stage.js";
import { expose } from "./testing.js";
import { ask, askAccount } from "./ask.js";
import { accountName, choice, fill, fillNewRoom, refreshAccount, refreshEntrance, remember, site } from "./entrance.js";
import { chatState, clearChat, forget, forgetPrivateChat, line, say, updateChatField, whisper, wireChat } from "./chat.js";
import { showChatRules, wireChatRules } from "./chatrules.js";
import { comeBack } from "./returning.js";
import { showAudioFault } from "./audiofault.js";
import { Watch } from "./watch.js";
import { Network } from "./network.js";
import { offerPanel, show, showWays, wireTabs } from "./tabs.js";
import { Absence } from "./absence.js";
import { dropAutojoin, ownURL, storeOwnName } from "./address.js";
import { mayAutojoin, storeContactOnUnload } from "./autojoin.js";
import { guardBack, wireBack } from "./back.js";
import { appendNewBadges } from "./badges.js";
import { Breakouts } from "./breakouts.js";
import { Captions } from "./captions.js";
import { Consent } from "./consent.js";
import { Controls } from "./controls.js";
import { explainDenial } from "./denial.js";
import { DistantHands } from "./distanthands.js";
import { Door } from "./door.js";
import { coalesce, isPressed, setPressed } from "./elements.js";
import { Gallery } from "./gallery.js";
import { GoLive } from "./golive.js";
import { showInvitation } from "./invitation.js";
import { confirmLeave, requestLeave, showEnd, updateLeaving } from "./leaving.js";
import { checkLength, wireLimits } from "./limits.js";
import { LiveNotice } from "./livenotice.js";
import { resetTyping } from "./typing.js";
import { LocalMedia, kinds } from "./localmedia.js";
import { Moderation } from "./moderation.js";
import { hideBanner, hideFailure, showBanner, showFailure, showStatus as status } from "./notices.js";
import { showOtherClients } from "./otherclients.js";
import { personOf } from "./people.js";
import { Playback } from "./playback.js";
import { Polls } from "./poll.js";
import { Presence } from "./presence.js";
import { loadLinks } from "./recordinglinks.js";
import { showRename } from "./rename.js";
import { Roster } from "./roster.js";
import { hideNotices, showNotice } from "./servernotice.js";
import { wireShortcuts } from "./shortcuts.js";
import { TabState } from "./tabstate.js";
import { text as tr, translatePage } from "./texts.js";
import { TimerBadge } from "./timer.js";
import { hideToast, wireToasts } from "./toasts.js";
import { ScreenLock } from "./wakelock.js";

const REFRESH_INTERVAL = 10_000; // ms

let client = null;
let state = "idle"; // idle, joining, joined, waiting for the server to come back
let visit = null; // the form's choice, from joining until leaving

const params = new URL(ownURL()).searchParams;
const autojoins = params.get("autojoin") === "1" && mayAutojoin();
const frames = new Frames();
const stage = new Stage({
  onchange() {
    for (const view of [gallery, roster, presence]) view.update();
    breakouts.updatePlan();
  },
  onpin: (id) => gallery.togglePin({ id }),
  play: (p) => playback.play(p),
});
const session = { client: () => client, people: stage.people, run };
const media = new LocalMedia(session.client, Number(params.get("height")) || 0);
const gallery = new Gallery(session);
const playback = new Playback(stage.people);
const screenLock = new ScreenLock();
const breakouts = new Breakouts(session);
const roster = new Roster(session, gallery, playback, whisper, breakouts);
const presence = new Presence(stage.people);
const controls = new Controls(session, media, stage);
controls.onmedia = () => (state === "joined" || state === "waiting") && visit?.attendance.store({ muted: media.muted });
const moderation = new Moderation(session);
const captions = new Captions(session, (on) => visit?.attendance.store({ captions: on }));
const consent = new Consent(session);
const liveNotice = new LiveNotice(session, (yes) => consent.answerStream(yes));
const goLive = new GoLive(session);
const door = new Door(session);
const poll = new Polls(session);
const timer = new TimerBadge(session);
const distantHands = new DistantHands(session);
const absence = new Absence(session, media, frames);
absence.onexpired = expire;
absence.onnewmeeting = forgetPrivateChat;
const tabState = new TabState({ chat: chatState, poll, captions }, identifyAttendance);
const watch = new Watch((id, text) => stage.trouble(id, text));
const network = new Network(() => (state === "joined" ? client : null));

// run calls the client, and shows a failure.
async function run(action) {
  hideFailure();
  try {
    if (client) await action(client);
  } catch (e) { showFailure(e.message); }
}

// identifyAttendance returns a token for the user and the meeting. Only the meeting view can tell two meetings apart.
function identifyAttendance() {
  const room = state === "joined" && client?.room;
  if (!room?.meeting) return "";
  return JSON.stringify([room.id, room.meeting, accountName(), personOf(client.findMember(client.id))]);
}

function setState(s) {
  state = s;
  document.body.dataset.state = s;
  const inside = s === "joined" || s === "waiting";
  $("entrance").hidden = inside;
  $("ended").hidden = true;
  screenLock.hold(s !== "idle");
  guardBack(s !== "idle");
  $("meeting").hidden = $("where").hidden = !inside;
  $("waiting").hidden = s !== "waiting";
  $("admission").hidden = true;
  $("admission-notice").textContent = "";
  $("fields").hidden = false;
  $("enter").ariaDisabled = String(s === "joining"); // a disabled button would lose the focus
  $("enter").textContent = tr(s === "joining" ? "entrance.joining" : "entrance.join");
}

const problem = (text) => { $("problem").textContent = text; };

async function join(create = false, starts = false) {
  if (state !== "idle") return;
  problem("");
  setState("joining");
  const mine = visit = {};
  try {
    Object.assign(mine, await choice(starts ? await fillNewRoom() : create));
    if (!site.developer && !site.development && !(await mine.attendance.claimTab())) throw new Error("");
    remember(mine.dialect.name, mine.want);
    const opened = controls.openDevices();
    if (mine.dialect.name !== "lobby") await opened; // some dialects negotiate their tracks while joining
    await enter(mine, informed);
  } catch (e) {
    if (visit !== mine) return; // the user has cancelled
    if (state !== "joining") return finish(e.message);
    mine.attendance?.releaseTab();
    absence.reset();
    visit = null;
    setState("idle");
    status("");
    problem(e.message);
    $("enter").focus();
    refresh();
  }
}

// enter joins with a client of the dialect. What the server wants to know besides,
// learn finds out; it says whether that is worth another try.
async function enter(mine, learn) {
  const { Client } = await import(`./${mine.dialect.module ?? mine.dialect.name}.js`);
  while (visit === mine) {
    const { key: attendanceKey, roomID, polls } = mine.attendance.store(), firstName = mine.attendance.findFirstName(mine.want.name);
    const c = client = new Client({ path: mine.dialect.path, frames, stream: media.stream, attendanceKey, roomID, firstName, polls, ...mine.want });
    listen(c);
    try {
      await c.join();
      return;
    } catch (e) {
      if (client === c) client = null; // what it still says is nobody's business
      c.leave();
      if (e.code === "banned") mine.attendance.store({ banned: true });
      if (e.code === "banned" || e.code === "refused") tabState.clear();
      const denial = e.code === "password" && await explainDenial(c.dialect, mine.link, mine.room);
      if (denial) throw new Error(denial);
      if (visit !== mine || !(await learn(e, mine.want))) throw e;
    }
  }
}

// informed asks our user for what is missing.
async function informed(e, want) {
  if (e.code === "password") {
    const answer = await ask(tr("dialog.needsPassword"), e.message);
    if (answer !== null) want.password = answer;
    return answer !== null;
  }
  if (e.code !== "account") return false;
  const account = await askAccount(e.message);
  if (account) want.account = account;
  return !!account;
}

function listen(c) {
  const handlers = {
    joined(x) {
      absence.noteJoined(x);
      if (c === client) entered(c, x);
    },
    waiting() {
      absence.noteConnected();
      awaitAdmission();
    },
    disconnected: () => absence.noteLost(),
    resumed: () => absence.noteJoined({}),
    member(x) {
      if (x.id !== c.id) absence.noteMember(x);
      stage.change(x.id === c.id ? { id: x.id, person: x.person, talking: x.talking, hand: x.hand } : x);
      if (x.id === c.id && x.hand !== undefined) setPressed("hand", visit.attendance.store({ hand: !!x.hand }).hand);
    },
    renamed(x) {
      $("name").value = visit.want.name = x.name;
      visit.attendance.storeRename(x);
      storeOwnName(x.name);
      stage.change({ id: c.id, name: x.name });
    },
    gone: (x) => stage.remove(x.id),
    media(x) {
      stage.media(x.id, x.stream);
      gallery.repeatRequest(x.id);
    },
    chat: line,
    chatCleared(x) {
      clearChat(x);
      poll.clearResults(x);
    },
    caption: (x) => captions.add(x),
    problem: (x) => status(x.text, x.lasting),
    slow: () => status(tr("meeting.slow")),
    notice: (x) => notice(c, x),
    audio: (x) => showAudioFault(x.fault),
    room(x) {
      absence.noteMeeting(x.meeting);
      showRoom(x);
    },
    can: () => showRights(c),
    muted: (x) => media.setMuted(x.kind, true, x.atLeast),
    interrupted: hideRoomState,
    reconnecting() {
      updateLeaving(c);
      showConnected(false);
    },
    knock: (x) => door.show(x),
    unshared: () => controls.showScreen(null),
    recording: (x) => consent.setRunning(x.on),
    breakouts: (x) => breakouts.show(x),
    poll(x) {
      if (x) visit.attendance.storePoll(x.id);
      poll.show(x);
    },
    pollResults: (x) => poll.addResults(x),
    pollStatus: (x) => poll.showStatus(x),
    timer: (x) => timer.show(x),
    whereabouts: coalesce(() => {
      if (c !== client || c.remaining?.()?.offline) return;
      distantHands.update();
      breakouts.update();
      updateChatField();
      updateLeaving(c);
    }, 30),
    over(x) {
      if (x.why === "banned") visit?.attendance.store({ banned: true });
      if (x.why === "signed_out") refreshAccount();
      left(x);
    },
  };
  for (const [event, handle] of Object.entries(handlers)) c.on(event, (x) => { if (c === client) handle(x); });
}

// awaitAdmission shows that the user is in the waiting room, before the meeting or sent back from it.
function awaitAdmission() {
  if (state !== "joining") {
    hideRoomState();
    status("");
    $("waiting").hidden = true;
    showBanner("admission", tr("waiting.text"));
    return;
  }
  $("fields").hidden = true;
  $("admission").hidden = false;
  $("admission-title").focus();
  status(tr("waiting.text"), true);
}

// showConnected keeps a page without a connection from reporting an empty meeting or waiting room.
function showConnected(on) {
  door.setConnected(on);
  $("alone").classList.toggle("unknown", !on);
}

// hideRoomState hides the banners that may become false while the user is outside the room.
function hideRoomState() {
  captions.reset();
  consent.interrupt();
  liveNotice.reset();
  breakouts.reset();
  distantHands.hide();
  for (const view of [poll, timer]) view.show(null);
  showConnected(false);
  showAudioFault("");
  hideBanner("admission");
  hideNotices();
}

// notice shows what the server itself has to say; nothing: it has been taken back.
function notice(c, original) {
  const text = showNotice(original, { room: visit.roomName, meetingView: c.dialect === "lobby" });
  if (text && able(c).chat) line({ from: "server", name: tr("chat.server"), text });
}

function entered(c, x) {
  // A client that has lost its connection and is back has joined again: what its
  // user has switched off stays off.
  const again = state !== "joining", { dialect, want } = visit;
  if (state !== "joined") stage.clear();
  if (!again) forget();
  setState("joined");
  if (!again) tabState.restore();
  visit.roomName ??= want.room || c.room?.id || x.roomID;
  captions.setOn(!!visit.attendance.state.captions);
  gallery.setAudioOnly(!!visit.attendance.state.audioOnly);
  const { hand } = visit.attendance.store({ joined: true, banned: false, roomID: x.roomID });
  if (hand && !x.knowsHand) c.raiseHand?.(true).catch(() => {}); // hands may be off
  showRoom({ title: visit.title || x.title || want.room || tr("meeting.title"), locked: !!x.locked });
  $("badge").textContent = dialect.title;
  $("text").dataset.maxBytes = c.maxChatBytes ?? "";
  stage.change({ id: c.id, name: want.name, self: true, hand: false });
  setPressed("hand", false);
  for (const view of [poll, timer]) view.show(null);
  presence.reset();
  showConnected(true);
  showAudioFault("");
  hideBanner("admission");
  hideNotices();
  for (const kind of kinds) media.applyMute(kind);
  controls.showMedia();
  showRights(c);
  status(x.remaining > 0 ? tr("meeting.closes", { minutes: Math.ceil(x.remaining / 60) }) : "");
  consent.show(!!x.recording);
  if (site.developer) showWays(want.room);
  if (!again && !$("wire").hidden) show("wire"); // a hidden list has not scrolled to its end
  if (!again) $("room-name").focus();
  watch.start(c);
}

function showRoom(room) {
  moderation.showRoom(room);
  updateLeaving(client);
  if (room.consent) consent.update(room.consent, room.ownConsent, room.live);
  if (room.consent) liveNotice.update(room);
  consent.setGroup(room.group ?? "");
  if (!room.title) return;
  $("room-name").textContent = $("room-name").title = room.title;
  document.title = `${room.title} · ${site.title}`;
}

// showRights offers what our user may do.
function showRights(c) {
  controls.showButtons();
  moderation.showControls();
  captions.update();
  showChatRules(c);
  updateChatField();
  $("other-clients").hidden = !site.dialects.length || !site.development && !c?.can.kick;
  for (const view of [poll, timer, distantHands, door, breakouts, goLive]) view.update();
  if (c) stage.change({ id: c.id, moderator: !!c.can.kick });
  const chats = able(c).chat;
  offerPanel("chat", chats);
  $("show-chat").hidden = !chats;
}

// able says what a client can do: chat, unless it says otherwise.
const able = (c) => ({ chat: true, ...c?.can });

function left({ why, message }) {
  if (state !== "joined") return; // the client's join reports it
  client = null;
  watch.stop();
  if (why === "revoked" || why === "signed_out") visit.attendance.store({ joined: false, roomID: undefined });
  if (why === "lost") wait(visit);
  else finish(why === "left" ? "" : message, why);
}

// wait stays in the meeting, alone, until the server is back.
async function wait(mine) {
  absence.noteLost();
  if (visit !== mine) return;
  $("waiting").textContent = WAITS;
  setState("waiting");
  clearMeeting();
  stage.change({ id: "own", name: mine.want.name, self: true });
  controls.showMedia();
  try {
    await comeBack({
      enter: () => enter(mine, async () => false),
      say: (text) => {
        hideRoomState();
        Object.assign($("waiting"), { textContent: text, hidden: false });
      },
      going: () => visit === mine,
    });
  } catch (e) {
    if (visit === mine) finish(e.message);
  }
}

function clearMeeting() {
  controls.showScreen(null);
  stage.clear();
  presence.reset();
  hideRoomState();
  showRights(null);
  status("");
}

function leave() {
  const c = client;
  if (state !== "joined") {
    client = null;
    finish("", "left");
  }
  c?.leave();
}

// expire leaves a meeting from which the page has been absent for too long.
function expire(message) {
  const c = client;
  client = null;
  watch.stop();
  finish(message, "absent");
  c?.leave();
}

function finish(message, why = "") {
  absence.reset();
  resetTyping();
  const end = !site.developer && !$("meeting").hidden && { why, message, room: visit.roomName, recorded: consent.recorded };
  visit?.attendance?.store({ hand: false, audioOnly: false, captions: false, polls: [] });
  dropAutojoin();
  visit?.attendance?.releaseTab();
  visit = null;
  for (const dialog of document.querySelectorAll("dialog[open]")) dialog.close();
  controls.closeDevices();
  clearMeeting();
  consent.leave();
  door.leave();
  moderation.leave();
  poll.leave();
  captions.leave();
  forget();
  tabState.clear();
  for (const id of ["broadcast", "tell-waiting"]) $(id).reset();
  hideToast();
  setState("idle");
  document.title = site.title;
  problem(end ? "" : message);
  $("enter").focus();
  if (end) showEnd(end, refresh);
  else refresh();
}

async function refresh() {
  await refreshEntrance();
  if (state === "idle" && $("join").hidden) controls.closeDevices(); // their preview is hidden
}

function toggleAudioOnly() {
  const audioOnly = !isPressed("audio-only");
  visit.attendance.store({ audioOnly });
  gallery.setAudioOnly(audioOnly);
  if (audioOnly) media.setMuted("video", true);
}

function wireMenu() {
  $("more").onclick = () => $("menu").showModal();
  $("menu").addEventListener("click", () => $("menu").close(), { capture: true }); // before an item opens its dialog
  $("rename").onclick = () => showRename(session);
  $("audio-only").onclick = $("audio-only-badge").onclick = toggleAudioOnly;
  $("other-clients").onclick = $("clients-shortcut").onclick = () => showOtherClients(visit, visit.roomName, site.dialects);
}

function wire() {
  $("join").onsubmit = (e) => {
    e.preventDefault();
    join();
  };
  $("create").onclick = () => $("join").reportValidity() && join(true);
  $("start").onclick = () => checkLength($("name")) && join(true, true);
  $("leave").onclick = () => requestLeave(session, leave);
  $("cancel").onclick = leave;
  wireBack(() => confirmLeave(session, leave));
  wireMenu();
  $("invite").onclick = $("invite-alone").onclick = () => showInvitation(visit, client);
  wireToasts();
  appendNewBadges();
  loadLinks();
  for (const b of document.querySelectorAll("dialog .close")) b.addEventListener("click", () => b.closest("dialog").close());
  addEventListener("hashchange", () => state === "idle" && location.reload()); // another link to the same room
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
  setInterval(() => document.hidden || $("entrance").hidden || refresh(), REFRESH_INTERVAL);
  wireTabs();
  wireShortcuts();
  wireLimits();
  wireChat(session);
  wireChatRules(session);
  network.listen();
  storeContactOnUnload(() => absence.lastContact);
}

/** Loads the client while the form loads, and its indirect imports in the same round. Join reports a failure. */
function preloadClient() {
  Promise.allSettled([import("./meetingclient.js"), import("./signalling.js"), loadServerTexts()]);
}

async function start() {
  translatePage();
  wire();
  setState("idle");
  if (params.get("view") !== "developer") preloadClient();
  let invited;
  try {
    invited = await fill(params);
  } catch (e) {
    problem(e.message);
  }
  if (site.developer) new Panel(frames);
  gallery.adaptive = !site.developer;
  $("side").hidden = !site.developer || innerWidth < 900;
  if (params.get("view") === "developer") show("wire");
  else show(site.developer ? "chat" : "people");
  if (invited === undefined) return;
  if (autojoins) return $("join").hidden || join();
  ([$("name"), $("room")].find((field) => !field.disabled && !field.value) || $("enter")).focus();
  if (invited && !site.developer) await controls.openDevices();
}

expose({
  client: () => client, state: () => state, able, stage, frames, join, leave, say,
  setMuted: (kind, on) => media.setMuted(kind, on), kick: (id) => run((c) => c.kick(id)), shared: (screen) => controls.showScreen(screen),
});
start();
