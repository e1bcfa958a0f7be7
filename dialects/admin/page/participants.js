// The rows of a room's participants.

import { act, actionButton } from "./actions.js";
import { roomPath } from "./api.js";
import { el } from "./common.js";
import { lossCell } from "./loss.js";
import { formatMillis, formatPercent } from "./rates.js";
import { labelOf, nameOf } from "./site.js";
import { badge, cell, keyedRow } from "./table.js";
import { watch } from "./wire.js";

/**
 * @typedef {import("./site.js").Participant & {hidden?: boolean}} Participant
 * @typedef {{width: number, height: number, packets: number, bytes: number, lost: number}} Layer
 * @typedef {{stream: string, track: string, layers: Layer[]}} Traffic
 * @typedef {{room: import("./site.js").Room, meter: import("./rates.js").Meter, traffic: Map<string, Traffic>, refresh: () => unknown}} Context
 */

export const participantTitles = ["Name", "Dialect", "Role", "Node", "Streams", "Loss", "Round trip", "Since", ""];

/**
 * Returns the counters of each track, summed over its layers.
 * @param {Traffic[]} traffic
 * @returns {[string, number][]}
 */
export const trackCounters = (traffic) => traffic.flatMap(({ stream, track, layers }) => /** @type {const} */ (["bytes", "packets", "lost"])
  .map((unit) => /** @type {[string, number]} */ ([`${stream} ${track} ${unit}`, layers.reduce((n, layer) => n + layer[unit], 0)])));

/**
 * @param {string} key the stream and the track
 * @param {Context} context
 */
function describeRate(key, { meter, traffic }) {
  const bitrate = meter.formatBitrate(key + " bytes"), layers = traffic.get(key)?.layers ?? [];
  if (!bitrate) return "";
  const lost = meter.rates.get(key + " lost") ?? 0, packets = meter.rates.get(key + " packets") ?? 0;
  const highest = layers.filter((layer) => layer.height).pop();
  const parts = [
    bitrate, highest && `${highest.width}×${highest.height}`, layers.length > 1 && `${layers.length} layers`,
    lost && `${formatPercent(100 * lost / (packets + lost))} lost`,
  ];
  return ` (${parts.filter(Boolean).join(", ")})`;
}

/**
 * @param {Participant} p
 * @param {Context} context
 */
function buildStreams(p, context) {
  const lines = p.streams.flatMap((s) => {
    const tracks = /** @type {const} */ (["audio", "video"]).filter((t) => s[t] !== "absent").map((t) => `${t} ${s[t]}${describeRate(`${s.id} ${t}`, context)}`);
    return (tracks.length ? tracks : ["no data yet"]).map((text) => el("div", {}, `${s.source}: ${text}`));
  });
  return el("td", { className: "streams" }, ...lines.length ? lines : ["–"]);
}

/**
 * @param {Participant} p
 * @param {import("./site.js").Room} room
 */
function buildName(p, room) {
  const flags = [
    p.kind === "federated" && (p.from ? "from " + p.from : "federated"), p.group && (room.breakout_rooms?.[p.group] ?? "returning"),
    p.near_ban && "may be banned", p.hand && "hand up", p.away && "away", p.waiting && "waits", p.hidden && "hidden",
    ...(p.force_muted ?? []).map((track) => `${track} force-muted`),
  ];
  const advice = "This client cannot reach the node's media addresses. Check media.advertise and the firewall.";
  return el("td", { className: p.talking ? "name talking" : "name" }, nameOf(p),
    ...flags.flatMap((text) => text ? badge(text) : []), p.unreached ? badge("no media", "bad", advice) : null);
}

/** @param {Participant} p */
const isForceMuted = (p) => p.force_muted?.includes("audio") || p.streams.some((s) => s.source === "camera" && s.audio === "silenced");

/**
 * @param {Participant} p
 * @param {Context} context
 */
function buildActions(p, { room, refresh }) {
  const name = nameOf(p), label = labelOf(room.id, room.title), participant = p.id;
  const change = (/** @type {string} */ what, /** @type {string} */ rest, /** @type {object} */ body) => act(what, "POST", roomPath(room.id, rest), body).then(refresh);
  const off = isForceMuted(p), mute = off ? "Unmute" : "Mute", local = p.kind !== "federated";
  const move = () => {
    const to = prompt(`Move ${name} to the room:`);
    return to && change(`Move ${name} to ${labelOf(to)}`, "/move", { participant, room: to, force: true });
  };
  const banQuestion = `Ban ${name} from ${label}? The ban also applies to unknown guests from the same address.`;
  return [
    p.waiting && actionButton("Admit", () => change(`Admit ${name}`, "/admit", { participant })),
    local && actionButton("Wire", () => { watch(p); }, { title: "Show this client's signalling frames" }),
    !p.waiting && actionButton(mute, () => change(`${mute} ${name}`, "/mute", { participants: [participant], track: "audio", force: true, off }), { key: "mute" }),
    local && !p.waiting && actionButton("Move", move, { title: "Move this participant to another room" }),
    actionButton("Kick", () => confirm(`Kick ${name} from ${label}?`) && change(`Kick ${name}`, "/kick", { participant }), { danger: true }),
    local && actionButton("Ban", () => confirm(banQuestion) && change(`Ban ${name}`, "/kick", { participant, ban: true }), { danger: true }),
  ].filter(Boolean);
}

/**
 * @param {Participant} p
 * @param {Context} context
 */
export const buildParticipantRow = (p, context) => keyedRow(p.id,
  buildName(p, context.room), cell(p.dialect), cell(p.role), cell(p.node), buildStreams(p, context), lossCell(p.loss_percent),
  cell(formatMillis(p.round_trip_ms), "state"), cell(new Date(p.joined).toLocaleTimeString(), "state"),
  el("td", { className: "actions" }, ...buildActions(p, context)));
