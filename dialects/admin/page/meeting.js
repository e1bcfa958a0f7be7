// The page of a meeting in the call history.

import { causeBadge, durationOf, endOf, formatDuration, formatTime, isImpaired, label, nameOf } from "./calls.js";
import { el } from "./common.js";
import { byId, cell, clip, grid } from "./table.js";
import { drawAxis, drawCharts, drawTimeline } from "./timeline.js";

/** @import {Meeting, Participant} from "./calls.js" */

/** @type {Record<string, string>} */
const explanations = {
  uplink: "The network from this participant to the node was poor, which affects what all others receive. Check the participant's Wi-Fi and upload capacity.",
  downlink: "The network from the node to this participant was poor. Check the participant's Wi-Fi and download capacity.",
  not_heard: "This participant sent audio that did not reach the node. Check the participant's firewall or VPN.",
  not_hearing: "The node sent audio that did not reach this participant. Check the participant's firewall or VPN.",
  no_audio: "Audio was lost in both directions, or the media connection was down for a while. Check the participant's network.",
  never_connected: "The media connection could not be established. Check the participant's firewall or VPN; if all participants are affected, run dragoman doctor.",
  blocked_udp: "Media did not connect directly over UDP. Check the participant's firewall or VPN; if all participants are affected, check media.advertise and the node's firewall.",
  relay: "Packets were lost before they reached this participant's node. Check the network between the nodes, or to the federated server.",
  node: "This participant's node was overloaded, or most of its clients lost packets. If the node load below is high, add CPU or a node; otherwise check the node's network.",
};

/** @param {Participant} p */
function drawSessions(p) {
  const titles = ["Joined", "Duration", "Dialect", "Client", "Node", "Transport", "Reconnects", "End"];
  return grid(titles.map((t) => el("th", { scope: "col" }, t)), p.records.map((r) => el("tr", {},
    cell(formatTime(r.joined), "state"), cell(durationOf(r), "state"),
    ...[r.dialect, r.client, r.node, label(r.transport), String(r.reconnects), endOf(r)].map((text) => cell(text)))));
}

/**
 * @param {Meeting} m
 * @param {Participant} p
 */
function drawParticipant(m, p) {
  const impaired = Object.entries(p.impaired_seconds ?? {}).map(([cause, s]) => `impaired for ${formatDuration(1000 * s)} (${label(cause)})`);
  const facts = [durationOf(p), ...impaired, p.reconnects && `reconnects: ${p.reconnects}`, endOf(p)].filter(Boolean);
  const details = el("details", {}, el("summary", {}, "Measurements and sessions"));
  // A large meeting would have thousands of charts.
  details.addEventListener("toggle", () => details.append(...drawCharts(m, p), drawSessions(p)), { once: true });
  return el("article", {},
    el("header", {}, el("h3", {}, clip(nameOf(p))), causeBadge(p), el("p", {}, facts.join(" · ")), p.user ? el("p", {}, clip(p.user)) : null),
    isImpaired(p) ? el("p", {}, el("b", {}, `Likely cause: ${label(p.cause)}. `), explanations[p.cause]) : null,
    drawTimeline(m, p), details);
}

/**
 * Shows the selected participant first, and then those with an impaired call.
 * @param {Meeting} m
 * @param {string} record the ID of the selected participant's record
 */
export function showMeeting(m, record) {
  const isSelected = (/** @type {Participant} */ p) => p.records.some((r) => r.id === record);
  const rank = (/** @type {Participant} */ p) => isSelected(p) ? 0 : isImpaired(p) ? 1 : 2;
  const impaired = m.participants.filter(isImpaired), causes = [...new Set(impaired.map((p) => label(p.cause)))];
  const interrupted = m.participants.filter((p) => p.reconnects || p.end === "connection_lost" || p.end === "unknown").length;
  byId("meeting-title").replaceChildren(clip(`Meeting in ${m.room_title ?? m.room}`));
  byId("meeting-summary").replaceChildren(
    `${new Date(m.started).toLocaleString()}, ${formatDuration(Date.parse(m.until) - Date.parse(m.started))}${m.running ? " so far" : ""}. `,
    el("b", { className: impaired.length ? "bad" : "" },
      impaired.length ? `Impaired participants: ${impaired.length} of ${m.participants.length} (${causes.join(", ")}).` : "No media problem was found in these sessions."),
    interrupted ? ` Participants who reconnected or lost their connection: ${interrupted}.` : "",
    m.truncated ? " The meeting has more sessions than this page shows; search by name for the others." : "");
  byId("meeting-refresh").hidden = !m.running;
  byId("meeting-people").replaceChildren(drawAxis(m),
    ...[...m.participants].sort((a, b) => rank(a) - rank(b)).map((p) => drawParticipant(m, p)));
}
