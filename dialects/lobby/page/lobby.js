// The lobby: who, where, in which dialect; then the meeting.

import { $, el } from "./dom.js";
import { Frames, WAITS } from "./wire.js";
import { Panel } from "./panel.js";
import { Stage } from "./stage.js";
import { capture, startMeter, stopMeter } from "./devices.js";
import { expose } from "./testing.js";
import { ask, askAccount } from "./ask.js";
import { choice, fill, remember } from "./entrance.js";
import { forget, line } from "./chat.js";
import { comeBack, goesAway } from "./returning.js";
import { Watch } from "./watch.js";
import { Network } from "./network.js";
import { show, showWays, togglePanel, wireTabs } from "./tabs.js";

const params = new URLSearchParams(location.search);
const height = Number(params.get("height")) || 0; // of our picture at most
const frames = new Frames();
new Panel(frames);
const stage = new Stage({ onkick: kick });
const watch = new Watch((id, text) => stage.trouble(id, text));
const network = new Network(() => (state === "joined" ? client : null));

let client = null;
let stream = null; // camera and microphone
let state = "idle"; // idle, joining, joined, waiting for the server to come back
let returning = null; // something else each time that we wait; null: we do not
const muted = { audio: false, video: false };

function setState(s) {
  state = s;
  document.body.dataset.state = s;
  const inside = s === "joined" || s === "waiting";
  $("entrance").hidden = inside;
  $("meeting").hidden = $("where").hidden = !inside;
  $("waiting").hidden = s !== "waiting";
  $("enter").disabled = s === "joining";
  $("enter").textContent = s === "joining" ? "Joining…" : "Join";
}

const status = (text) => { $("status").textContent = text; };
const problem = (text) => { $("problem").textContent = text; };

function stopStream() {
  for (const t of stream?.getTracks() || []) t.stop();
  stream = null;
  showPreview();
}

function showPreview() {
  $("preview").srcObject = stream;
  $("try").hidden = !!stream;
  stopMeter();
  if (stream?.getAudioTracks().length && state === "idle") startMeter(stream);
}

async function tryDevices() {
  problem("");
  stopStream();
  try {
    stream = await capture($("with-audio").checked, $("with-video").checked, status, height);
  } catch (e) {
    problem(e.message);
  }
  showPreview();
}

// wanted reports whether what was tried is what is to be sent.
function wanted(kind) {
  return (stream?.getTracks().some((t) => t.kind === kind && t.readyState === "live") || false) === $("with-" + kind).checked;
}

async function join() {
  if (state !== "idle") return;
  problem("");
  setState("joining");
  try {
    const { dialect, want } = choice();
    if (!wanted("audio") || !wanted("video")) {
      stopStream();
      stream = await capture($("with-audio").checked, $("with-video").checked, status, height);
    }
    stream ||= new MediaStream();
    showPreview();
    await enter(dialect, want, informed);
    remember(dialect.name, want);
  } catch (e) {
    stopStream();
    setState("idle");
    problem(e.message);
  }
}

// enter joins with a client of the dialect. What the server wants to know besides,
// learn finds out; it says whether that is worth another try.
async function enter(dialect, want, learn) {
  const { Client } = await import(`./${dialect.name}.js`);
  for (;;) {
    const c = client = new Client({ path: dialect.path, frames, stream, ...want });
    listen(c, dialect, want);
    try {
      await c.join();
      return;
    } catch (e) {
      if (client === c) client = null; // what it still says is nobody's business
      c.leave();
      if (!(await learn(e, want))) throw e;
    }
  }
}

// informed asks our user for what is missing.
async function informed(e, want) {
  if (e.code === "password") {
    const answer = await ask("This room needs a password", e.message);
    if (answer !== null) want.password = answer;
    return answer !== null;
  }
  if (e.code !== "account") return false;
  const account = await askAccount(e.message);
  if (account) want.account = account;
  return !!account;
}

function listen(c, dialect, want) {
  const mine = (f) => (x) => { if (c === client) f(x); };
  c.on("joined", mine((x) => entered(c, dialect, want, x)));
  c.on("member", mine((x) => {
    stage.change(x.id === c.id ? { ...x, name: undefined } : x);
    announce();
  }));
  c.on("gone", mine((x) => stage.remove(x.id)));
  c.on("media", mine((x) => stage.media(x.id, x.stream)));
  c.on("chat", mine(line));
  c.on("problem", mine((x) => status(x.text)));
  c.on("slow", mine(() => { // not every protocol says when it is over
    const text = "Your connection is slow. Video is paused to keep the audio clear.";
    status(text);
    setTimeout(() => { if ($("status").textContent === text) status(""); }, 15000);
  }));
  c.on("notice", mine((x) => notice(c, x.text)));
  c.on("room", mine((x) => {
    if (x.locked !== undefined) showLock(x.locked);
  }));
  c.on("can", mine(() => showRights(c)));
  c.on("muted", mine((x) => setMuted(x.kind, true)));
  c.on("knock", mine((x) => knock(c, x)));
  c.on("unshared", mine(() => shared(false)));
  c.on("over", mine((x) => left(x, dialect, want)));
}

// notice shows what the server itself has to say; nothing: it has been taken back.
function notice(c, text) {
  $("notice").textContent = text;
  $("notice").hidden = !text;
  if (text && able(c).chat) line({ from: "server", name: "Server", text });
}

function entered(c, dialect, want, x) {
  // A client that has lost its connection and is back has joined again: what its
  // user has switched off stays off.
  const again = state !== "joining";
  if (state !== "joined") stage.clear();
  if (!again) forget();
  setState("joined");
  const title = want.room || x.title || "Meeting";
  $("room-name").textContent = $("room-name").title = title;
  $("badge").textContent = dialect.title;
  document.title = `${title} · Dragoman`;
  stage.change({ id: c.id, name: want.name, self: true });
  stage.media(c.id, stream.getTracks().length ? stream : null);
  $("knocking").replaceChildren();
  $("notice").hidden = true;
  for (const kind of ["audio", "video"]) {
    const has = stream.getTracks().some((t) => t.kind === kind);
    $("mute-" + kind).disabled = !has;
    setMuted(kind, again && muted[kind]);
  }
  if (!again) shared(false);
  showRights(c);
  showLock(!!x.locked);
  status(x.remaining > 0 ? `This room closes in ${Math.ceil(x.remaining / 60)} min.` : "");
  showWays(want.room);
  watch.start(c);
}

// showRights offers what our user may do.
function showRights(c) {
  stage.setModerator(c.can.kick);
  $("share").disabled = !c.can.screen || !navigator.mediaDevices?.getDisplayMedia;
  $("lock").hidden = !c.can.lock && !c.can.secret;
  $("knocking").hidden = !c.can.admit;
  const chats = able(c).chat;
  if (chats && $("tab-chat").hidden) show("chat");
  else if (!chats && !$("chat").hidden) show("wire");
  $("tab-chat").hidden = !chats;
}

// able says what a client can do: chat, unless it says otherwise.
const able = (c) => ({ chat: true, ...c?.can });

// knock shows who waits to be let in.
function knock(c, { id, name, gone }) {
  [...$("knocking").children].find((x) => x.dataset.id === id)?.remove();
  if (gone) return;
  const item = el("li", {}, el("span", {}, name + " waits to be let in."), el("button", { type: "button", onclick: () => c.admit(id) }, "Let in"));
  item.dataset.id = id;
  $("knocking").append(item);
}

function announce() { $("alone").hidden = stage.people.size > 1; }

function left({ why, message }, dialect, want) {
  client = null;
  watch.stop();
  if (why === "lost") wait(dialect, want);
  else finish(why === "left" ? "" : message);
  if (why === "time") ended(dialect, want);
}

// ended comes back to a meeting that was only over because the server is restarted.
async function ended(dialect, want) {
  const told = $("problem").textContent;
  if (!(await goesAway(() => state === "idle" && $("problem").textContent === told))) return;
  try {
    stream = await capture($("with-audio").checked, $("with-video").checked, status, height);
  } catch { return; /* the form is there */ }
  problem("");
  wait(dialect, want);
}

// wait stays in the meeting, alone, until the server is back.
async function wait(dialect, want) {
  const mine = returning = {};
  $("waiting").textContent = WAITS;
  setState("waiting");
  shared(false);
  $("share").disabled = $("lock").hidden = true;
  stage.clear();
  stage.change({ id: "own", name: want.name, self: true });
  stage.media("own", stream);
  try {
    await comeBack({
      enter: () => enter(dialect, want, async () => false),
      say: (text) => { $("waiting").textContent = text; },
      going: () => returning === mine,
    });
  } catch (e) {
    if (returning === mine) finish(e.message);
  }
}

function leave() {
  const c = client;
  if (state === "waiting") {
    client = null;
    finish("");
  }
  c?.leave();
}

function finish(message) {
  returning = null;
  stopStream();
  stage.clear();
  setState("idle");
  document.title = "Dragoman: lobby";
  status("");
  problem(message);
  $("enter").focus();
}

function setMuted(kind, on) {
  muted[kind] = on;
  const b = $("mute-" + kind);
  b.setAttribute("aria-pressed", String(on));
  const words = { audio: ["Mute", "Unmute"], video: ["Camera off", "Camera on"] }[kind];
  b.querySelector("span").textContent = words[on ? 1 : 0];
  client?.mute(kind, on);
  if (client?.id && kind === "audio") stage.change({ id: client.id, audioMuted: on });
  if (client?.id && kind === "video") stage.change({ id: client.id });
}

async function kick(id) {
  try { await client.kick(id); } catch (e) { status(e.message); }
}

function showLock(on) {
  $("lock").setAttribute("aria-pressed", String(on));
  $("lock").querySelector("span").textContent = client?.can.secret ? (on ? "Remove PIN" : "Set PIN") : (on ? "Unlock" : "Lock");
  $("locked").hidden = !on;
}

async function lock() {
  const on = $("lock").getAttribute("aria-pressed") !== "true";
  try {
    if (client.can.lock) {
      await client.lock(on);
    } else {
      const pin = on ? await ask("Set a PIN", "New participants will need it to join.") : "";
      if (pin === null || on && !pin) return;
      await client.secret(pin);
    }
  } catch (e) { status(e.message); }
}

function shared(on) {
  $("share").setAttribute("aria-pressed", String(on));
  $("share").querySelector("span").textContent = on ? "Stop sharing" : "Share screen";
  if (!client) return;
  if (!on) stage.remove("own-screen");
}

async function share() {
  if ($("share").getAttribute("aria-pressed") === "true") {
    await client.unshare();
    return;
  }
  let screen;
  try {
    screen = await navigator.mediaDevices.getDisplayMedia({ video: { frameRate: { max: 15 } }, audio: false });
  } catch (e) {
    if (e.name !== "NotAllowedError") status(e.message); // who closes the browser's question knows it
    return;
  }
  try {
    await client.share(screen);
    shared(true);
    stage.change({ id: "own-screen", name: "Your screen", self: true, screen: true });
    stage.media("own-screen", screen);
    screen.getVideoTracks()[0].addEventListener("ended", () => client?.unshare());
  } catch (e) {
    for (const t of screen.getTracks()) t.stop();
    status(e.message);
  }
}

async function say(text) {
  text = text.trim();
  if (!text || !client || !able(client).chat) return;
  try { await client.say(text); } catch (e) { status(e.message); }
}

const keys = {
  m: () => !$("mute-audio").disabled && setMuted("audio", !muted.audio),
  v: () => !$("mute-video").disabled && setMuted("video", !muted.video),
  s: () => !$("share").disabled && share(),
  l: () => !$("lock").hidden && lock(),
  p: togglePanel,
};

function wire() {
  $("join").onsubmit = (e) => {
    e.preventDefault();
    join();
  };
  $("say").onsubmit = (e) => {
    e.preventDefault();
    say($("text").value);
    $("text").value = "";
  };
  for (const kind of ["audio", "video"]) $("mute-" + kind).onclick = () => setMuted(kind, !muted[kind]);
  $("share").onclick = share;
  $("lock").onclick = lock;
  $("panel").onclick = togglePanel;
  $("leave").onclick = leave;
  $("try").onclick = tryDevices;
  $("ask-cancel").onclick = () => $("ask").close();
  wireTabs();
  network.listen();
  addEventListener("keydown", (e) => {
    const typing = /^(INPUT|TEXTAREA|SELECT)$/.test(e.target.tagName);
    if (state !== "joined" || typing || e.ctrlKey || e.metaKey || e.altKey || $("ask").open) return;
    keys[e.key.toLowerCase()]?.();
  });
}

async function start() {
  wire();
  setState("idle");
  try {
    await fill(params);
  } catch (e) {
    problem(e.message);
    return;
  }
  if (params.get("autojoin") === "1") await join();
  else ($("name").value ? $("enter") : $("name")).focus();
}

expose({ client: () => client, state: () => state, able, stage, frames, join, leave, say, setMuted, kick, shared });
start();
