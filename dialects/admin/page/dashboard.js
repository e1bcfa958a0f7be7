// The dashboard: what /api/v1/events tells, as tables. No library, no build step.

import { showBreakouts } from "./breakouts.js";
import { formatDuration } from "./calls.js";
import { closeButtons } from "./closing.js";
import { $, act, call, el, key, open, setKey, size } from "./common.js";
import { showGrants } from "./grants.js";
import { graph } from "./graphs.js";
import { addLossGraphs, lossCell } from "./loss.js";
import { buildSummary, countWaiting, isExpanded, keepExpansion, labelOf, loadOwners } from "./overview.js";
import { recorder } from "./recorder.js";
import { failures, recordings } from "./recordings.js";
import { clip, grid } from "./table.js";
import { selectRooms, showTotals } from "./totals.js";
import { watch } from "./wire.js";

const rooms = new Map(); // id → room as the API shows it, with participants

// One line of the API's names for people.
const inRoom = (id, rest) => "rooms/" + encodeURIComponent(id) + rest;

function tracks(p) {
  if (!p.streams.length) return ["–"];
  return p.streams.flatMap((s) => {
    const what = ["audio", "video"].filter((t) => s[t] !== "absent").map((t) => `${t} ${s[t]}${rate(s.id, t)}`);
    return (what.length ? what : ["no data yet"]).map((text) => el("div", {}, `${s.source}: ${text}`));
  });
}

let rates = new Map(); // "<stream> <track>" → text
let counted = null; // the last answer, and when it came
let trips = {}; // participant → round-trip time of media, in ms
let unreached = []; // ids of those to whom no media gets through

function rate(stream, track) {
  const r = rates.get(stream + " " + track);
  return r ? ` (${r})` : "";
}

// sum adds up what all layers of a track have brought.
function sum(t) {
  const s = { bytes: 0, packets: 0, lost: 0, size: "", layers: t.layers.length };
  for (const l of t.layers) {
    s.bytes += l.bytes;
    s.packets += l.packets;
    s.lost += l.lost;
    if (l.height) s.size = `${l.width}×${l.height}`; // the last layer is the highest
  }
  return s;
}

const kbits = (n) => n < 10000 ? `${Math.round(n)} kbit/s` : `${(n / 1000).toFixed(1)} Mbit/s`;
const showPeople = graph($("graphs"), "People", String);
const showRate = graph($("graphs"), "Media from clients", kbits);
const showLoss = addLossGraphs();
const millis = (n) => !n ? "–" : n < 1 ? "< 1 ms" : `${Math.round(n)} ms`;
const showTrip = graph($("graphs"), "Round trip, median", millis);

async function traffic() {
  if (document.hidden || !open()) return;
  let answer;
  try { answer = await (await call("GET", "traffic")).json(); } catch { return; }
  unreached = answer.unreached;
  trips = answer.round_trip_ms;
  const now = { at: performance.now(), by: new Map(answer.traffic.map((t) => [t.stream + " " + t.track, sum(t)])) };
  if (counted) {
    rates = new Map();
    const all = { bytes: 0 };
    const seconds = (now.at - counted.at) / 1000;
    for (const [id, s] of now.by) {
      const before = counted.by.get(id);
      if (!before || s.bytes < before.bytes) continue;
      const packets = s.packets - before.packets, lost = Math.max(0, s.lost - before.lost);
      all.bytes += s.bytes - before.bytes;
      const parts = [`${Math.round((s.bytes - before.bytes) * 8 / seconds / 1000)} kbit/s`];
      if (s.size) parts.push(s.size);
      if (s.layers > 1) parts.push(`${s.layers} layers`);
      if (lost) parts.push(`${(100 * lost / (packets + lost)).toFixed(1)} % lost`);
      rates.set(id, parts.join(", "));
    }
    showPeople([...rooms.values()].reduce((n, r) => n + r.members + countWaiting(r), 0));
    showRate(all.bytes * 8 / seconds / 1000);
    showLoss(answer.loss_percent);
    const times = Object.values(trips).sort((a, b) => a - b);
    showTrip(times[times.length >> 1] || 0);
    draw();
  }
  counted = now;
}

// The nodes of the cluster, and what runs on each.
let homes = new Map(); // room → name of its node
async function nodes() {
  if (document.hidden || !open()) return;
  let list;
  try { ({ nodes: list } = await (await call("GET", "nodes?unlisted=true")).json()); } catch { return; }
  homes = new Map(list.flatMap((n) => n.rooms.map((r) => [r, n.name])));
  $("unreachable").hidden = list.every((n) => n.answers);
  $("cluster").hidden = !list.length;
  const titles = ["Node", "State", "Rooms", "Load", "Version", ""].map((t) => el("th", { scope: "col" }, t));
  const rows = list.map((n) => {
    const up = n.state === "up";
    return el("tr", {}, el("td", {}, n.name, n.self ? " (this node)" : ""),
      el("td", {}, el("span", { className: "badge" }, n.answers ? n.state : "unreachable")),
      el("td", {}, String(n.rooms.length)), el("td", {}, String(n.load)), el("td", {}, n.version),
      el("td", { className: "actions" }, el("button", {
        type: "button", className: up ? "danger" : "", textContent: up ? "Drain" : "Undrain",
        onclick: async () => {
          if (up && !confirm(`Drain ${n.name}?`)) return;
          await act("POST", "nodes/drain", { node: n.id, on: up });
          nodes();
        },
      })));
  });
  if (list.length) $("nodes").replaceChildren(grid(titles, rows));
}

// The rooms that are one with a room of a LiveKit server.
const grades = { up: "good", failed: "bad" };
let moved = null; // bytes of each peering as they were asked last, and when

function bitrate(now, p, which) {
  const before = moved?.by.get(peeringKey(p));
  if (!before || p[which] < before[which]) return size(p[which]);
  const kbit = (p[which] - before[which]) * 8 / (now - moved.at);
  return `${Math.round(kbit)} kbit/s, ${size(p[which])}`;
}

const peeringKey = (p) => JSON.stringify([p.room, p.server, p.node]);

async function peerings() {
  if (document.hidden || !open()) return;
  let servers, list;
  try { ({ servers, peerings: list } = await (await call("GET", "peerings")).json()); } catch { return; }
  $("federation").hidden = !servers.length && !list.length;
  if ($("federation").hidden) return;
  const select = $("peer-server");
  if ([...select.options].map((o) => o.value).join("\n") !== servers.join("\n")) {
    select.replaceChildren(...servers.map((s) => el("option", { value: s, textContent: s })));
  }
  const now = performance.now();
  const node = list.some((p) => p.node);
  const titles = ["Room", ...(node ? ["Node"] : []), "Server", "Remote room", "State"];
  const numbers = ["Imported", "Exported", "Views", "Media in", "Media out"];
  const rows = list.flatMap((p) => {
    const state = el("td", { className: "state" }, el("span", { className: "badge " + (grades[p.state] || "") }, p.state), p.since ? ` ${formatDuration(Date.now() - new Date(p.since))}` : "");
    const out = p.puppets === p.out ? p.out : `${p.puppets} of ${p.out}`; // who are there, of those who should be
    const line = el("tr", {}, el("td", {}, p.room), ...(node ? [el("td", {}, p.node || "–")] : []), el("td", {}, p.server), el("td", {}, p.theirs), state,
      ...[p.in, out, p.views].map((n) => el("td", { className: "number" }, String(n))),
      ...["bytes_in", "bytes_out"].map((which) => el("td", { className: "number" }, bitrate(now, p, which))),
      el("td", { className: "actions" }, el("button", {
        type: "button", className: "danger", textContent: "Unpeer",
        onclick: async () => {
          if (!confirm(`End the federation of ${p.room} with ${p.theirs} on ${p.server}?`)) return;
          await act("DELETE", inRoom(p.room, "/peerings/" + encodeURIComponent(p.server)), undefined, "peer-problem");
          peerings();
        },
      })));
    const all = titles.length + numbers.length + 1;
    return p.error ? [line, el("tr", { className: "more" }, el("td", { className: "bad", colSpan: all }, p.error))] : [line];
  });
  moved = { at: now, by: new Map(list.map((p) => [peeringKey(p), p])) };
  const focused = [...$("peerings").querySelectorAll("button")].indexOf(document.activeElement);
  if (rows.length) {
    const head = [...titles.map((t) => el("th", { scope: "col" }, t)), ...numbers.map((t) => el("th", { scope: "col", className: "number" }, t)), el("th", { scope: "col" })];
    $("peerings").replaceChildren(el("article", {}, grid(head, rows)));
  } else {
    $("peerings").replaceChildren(el("p", {}, "No room is federated yet."));
  }
  $("peerings").querySelectorAll("button")[focused]?.focus();
}

function move(room, p) {
  const to = prompt(`Move ${p.name || "this participant"} to the room:`);
  if (to) act("POST", inRoom(room.id, "/move"), { participant: p.id, room: to, force: true });
}

function row(room, p) {
  const silenced = p.streams.some((s) => s.source === "camera" && s.audio === "silenced");
  const name = el("td", { className: p.talking ? "talking" : "" }, p.name || "(no name)");
  for (const [on, text] of [[p.kind === "federated", p.from ? "from " + p.from : "federated"], [p.group, room.breakout_rooms?.[p.group] ?? "returning"], [p.near_ban, "may be banned"], [p.hand, "hand up"], [p.away, "away"], [p.waiting, "waits"], [room.hidden?.includes(p), "hidden"]]) {
    if (on) name.append(" ", el("span", { className: "badge", title: text }, text));
  }
  if (unreached.includes(p.id)) {
    name.append(" ", el("span", { className: "badge bad", title: "This client cannot reach the node's media addresses. Check media.advertise and the firewall." }, "no media"));
  }
  return el("tr", {}, name,
    el("td", {}, p.dialect), el("td", {}, p.role), el("td", { className: "streams" }, ...tracks(p)), lossCell(p.id),
    el("td", { className: "state" }, millis(trips[p.id])), el("td", { className: "state" }, new Date(p.joined).toLocaleTimeString()),
    el("td", { className: "actions" },
      p.waiting ? el("button", { type: "button", textContent: "Admit", onclick: () => act("POST", inRoom(room.id, "/admit"), { participant: p.id }) }) : null,
      p.kind === "federated" ? null : el("button", { type: "button", textContent: "Wire", title: "Show this client's signalling frames", onclick: () => watch(p) }),
      p.waiting ? null : el("button", {
        type: "button", textContent: silenced ? "Unmute" : "Mute",
        onclick: () => act("POST", inRoom(room.id, "/mute"), { participants: [p.id], track: "audio", force: true, off: silenced }),
      }),
      p.kind === "federated" || p.waiting ? null : el("button", { type: "button", textContent: "Move", title: "Move this participant to another room", onclick: () => move(room, p) }),
      el("button", {
        type: "button", className: "danger", textContent: "Kick",
        onclick: () => confirm(`Kick ${p.name || "this participant"} from ${labelOf(room)}?`) && act("POST", inRoom(room.id, "/kick"), { participant: p.id }).then(() => room.hidden && loadHidden(room)),
      }),
      p.kind === "federated" ? null : el("button", {
        type: "button", className: "danger", textContent: "Ban",
        onclick: () => confirm(`Ban ${p.name || "this participant"} from ${labelOf(room)}? The ban also applies to unknown guests from the same address.`)
          && act("POST", inRoom(room.id, "/kick"), { participant: p.id, ban: true }).then(() => room.hidden && loadHidden(room)),
      })));
}

async function liftBans(room) {
  if (!confirm(`Lift all bans in ${labelOf(room)}? “Access and links” lists them, and lifts a single one.`)) return;
  await act("DELETE", inRoom(room.id, "/bans"));
  if (!$("problem").textContent) note(`the bans in ${labelOf(room)} are lifted`);
}

// No event reports hidden participants, so they are fetched on request.
async function loadHidden(room) {
  try {
    room.hidden = (await (await call("GET", inRoom(room.id, ""))).json()).hidden || [];
    note(`${labelOf(room)} has ${room.hidden.length} hidden participants`);
    draw();
  } catch (e) {
    $("problem").textContent = e.message;
  }
}

function card(room) {
  const people = room.participants || [];
  const flags = [homes.get(room.id) && "on " + homes.get(room.id), room.locked && "locked", room.requires ? room.requires + " required" : room.secured.length && !room.password_gap && "password", room.waiting_room && "waiting room", room.breakout_rooms && "breakout rooms", room.recording && "recording", room.streaming && "public stream"].filter(Boolean);
  const badges = flags.map((f) => el("span", { className: "badge" }, f));
  if (room.password_gap) badges.push(el("span", { className: "badge bad" }, room.password_gap));
  const expanded = isExpanded(room, rooms.size), summary = buildSummary(room, badges, expanded, draw);
  if (!expanded) return el("article", {}, summary);
  const head = el("header", {}, el("code", {}, clip(room.id)),
    el("span", { className: "actions" },
      el("button", { type: "button", textContent: "Access and links", onclick: () => showGrants(room.id) }),
      el("button", { type: "button", textContent: "Breakout rooms", onclick: () => showBreakouts(room.id) }),
      el("button", { type: "button", textContent: "Lift bans", onclick: () => liftBans(room) }),
      el("button", { type: "button", textContent: "Show hidden", onclick: () => loadHidden(room) }),
      el("button", { type: "button", textContent: room.locked ? "Unlock" : "Lock", onclick: () => act("POST", inRoom(room.id, "/lock"), { on: !room.locked }) }),
      ...closeButtons(room)));
  const listed = people.concat(room.hidden || []);
  if (!listed.length) return el("article", {}, summary, head);
  const titles = ["Name", "Dialect", "Role", "Streams", "Loss", "Round trip", "Since", ""].map((t) => el("th", { scope: "col" }, t));
  return el("article", {}, summary, head, grid(titles, listed.map((p) => row(room, p))));
}

let live = false; // the event stream has sent all rooms
let drawing = false;
let nextDraw = 0; // a large table takes at most a quarter of the time
function draw() {
  if (drawing) return;
  drawing = true;
  setTimeout(() => requestAnimationFrame(() => {
    const start = performance.now();
    drawing = false;
    const focus = document.activeElement?.textContent;
    const at = [...$("rooms").querySelectorAll("button")].indexOf(document.activeElement);
    $("rooms").replaceChildren(...selectRooms([...rooms.values()], draw).map(card));
    const again = $("rooms").querySelectorAll("button")[at];
    if (at >= 0 && again?.textContent === focus) again.focus();
    $("empty").hidden = rooms.size > 0 || !live;
    showTotals([...rooms.values()], live);
    $("rooms").getBoundingClientRect(); // the layout is most of the cost
    nextDraw = start + 4 * (performance.now() - start);
  }), nextDraw - performance.now());
}

function note(text) {
  const log = $("log");
  log.prepend(el("li", {}, el("time", {}, new Date().toLocaleTimeString()), text));
  while (log.childElementCount > 200) log.lastElementChild.remove();
}

const find = (room, id) => room?.participants.find((p) => p.id === id);

// What each event does to what we know.
const on = {
  ready: () => { live = true; },
  room: (e, was) => {
    rooms.set(e.room, { participants: [], ...e.is });
    if (was) keepExpansion(was, rooms.get(e.room));
    if (!e.is.stopped && (!was || was.stopped)) note(`${labelOf(e.is)} is open`);
  },
  closed: (e, room) => { rooms.delete(e.room); note(`${labelOf(room)} is closed: ${e.reason || ""}`); },
  changed: (e, room) => { if (room) Object.assign(room, { breakout_rooms: undefined }, e.is, { participants: room.participants }); },
  joined: (e, room) => {
    room.participants = room.participants.filter((p) => p.id !== e.participant.id).concat(e.participant);
    note(`${e.participant.name || "(no name)"} ${e.participant.waiting ? "is waiting for" : "joined"} ${labelOf(room)} (${e.participant.dialect})`);
  },
  participant: (e, room) => {
    const p = find(room, e.participant.id);
    if (p) Object.assign(p, e.participant, { streams: p.streams, waiting: p.waiting });
  },
  left: (e, room) => {
    const p = find(room, e.id);
    if (p && (e.reason !== "waited" || p.waiting)) {
      room.participants = room.participants.filter((x) => x !== p);
      note(`${p.name || "(no name)"} left ${labelOf(room)}: ${e.reason}`);
    }
  },
  stream: (e, room) => {
    const p = find(room, e.stream.owner);
    if (p) p.streams = p.streams.filter((s) => s.id !== e.stream.id).concat(e.stream);
  },
  unpublished: (e, room) => {
    const p = find(room, e.stream.owner);
    if (p) p.streams = p.streams.filter((s) => s.id !== e.stream.id);
  },
  talking: (e, room) => { const p = find(room, e.id); if (p) p.talking = e.on; },
  recording: (e, room) => { room.recording = e.on; },
  peering: (e) => {
    note(`${e.room} and ${e.peering.theirs} on ${e.peering.server}: ${e.peering.state}${e.peering.error ? ": " + e.peering.error : ""}`);
    peerings();
  },
  unpeered: (e) => {
    note(`${e.room} and ${e.peering.theirs} on ${e.peering.server} are no longer federated`);
    peerings();
  },
};
const roomless = ["ready", "room", "peering", "unpeered"]; // kinds that may be of a room that is not shown

function take(block) {
  let kind = "", data = "";
  for (const line of block.split("\n")) {
    if (line.startsWith("event: ")) kind = line.slice(7);
    if (line.startsWith("data: ")) data += line.slice(6);
  }
  if (!on[kind]) return;
  const e = JSON.parse(data);
  const room = rooms.get(e.room);
  if (!room && !roomless.includes(kind)) return;
  on[kind](e, room);
  if (room && !room.unwatched) room.members = room.participants.filter((p) => !p.waiting).length;
  draw();
}

// EventSource cannot send a key, so the stream is read by hand.
async function listen() {
  const r = await call("GET", "events?unlisted=true");
  $("state").textContent = "live";
  $("state").className = "good";
  rooms.clear();
  draw();
  const reader = r.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop();
    blocks.forEach(take);
  }
}

async function health() {
  const ask = async (path) => { try { return (await fetch(path)).ok; } catch { return false; } };
  const [live, ready] = [await ask("livez"), await ask("readyz")];
  $("health").textContent = live ? (ready ? "ready" : "running, not accepting clients") : "not responding";
  $("health").className = live && ready ? "good" : "bad";
}

async function main() {
  for (let wait = 500; ; wait = Math.min(wait * 2, 10000)) {
    try {
      const v = await (await call("GET", "version")).json();
      $("version").textContent = v.version;
      $("login").hidden = true;
      document.body.dataset.state = "open";
      wait = 500;
      for (const refresh of [traffic, failures, recorder, recordings]) refresh();
      loadOwners(draw);
      await listen();
    } catch (e) {
      if (e.status === 401) {
        for (const dialog of document.querySelectorAll("dialog[open]")) dialog.close();
        $("login").hidden = false;
        document.body.dataset.state = "locked";
        $("refused").textContent = key ? e.message : "";
        $("state").textContent = "locked";
        return;
      }
      $("refused").textContent = "";
    }
    live = false;
    draw();
    $("state").textContent = "connection to the node lost, retrying…";
    $("state").className = "bad";
    await new Promise((r) => setTimeout(r, wait));
  }
}

$("login").onsubmit = (e) => {
  e.preventDefault();
  setKey($("key").value.trim());
  main();
};
$("peer").onsubmit = async (e) => {
  e.preventDefault();
  const body = { server: $("peer-server").value };
  if ($("peer-theirs").value) body.theirs = $("peer-theirs").value;
  await act("POST", inRoom($("peer-room").value, "/peerings"), body, "peer-problem");
  if (!$("peer-problem").textContent) $("peer").reset();
  peerings();
};
health();
setInterval(health, 5000);
setInterval(traffic, 2000);
setInterval(failures, 2000);
setInterval(recorder, 2000);
setInterval(recordings, 2000);
setInterval(() => loadOwners(draw), 5000);
setInterval(nodes, 2000);
setInterval(peerings, 2000);
main();
