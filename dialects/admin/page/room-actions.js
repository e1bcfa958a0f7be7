// The buttons of a room's page.

import { act, actionButton, report } from "./actions.js";
import { call, get, roomPath } from "./api.js";
import { showBreakouts } from "./breakouts.js";
import { showGrants } from "./grants.js";
import { showPasswords, showSettings } from "./room-settings.js";
import { labelOf } from "./site.js";
import { byId } from "./table.js";

/** @import {Room} from "./site.js" */

/** @param {Room} room */
function toggleRecording({ id, title, recording }) {
  const label = labelOf(id, title);
  if (!recording) {
    return confirm(`Record ${label}? The participants are notified.`) && act(`Record ${label}`, "POST", "recorder", { room: id, unless_running: true });
  }
  return confirm(`Stop all recordings of ${label}?`) && report(`Stop recording ${label}`, async () => {
    /** @type {{recordings: {id: string, state: string}[]}} */
    const { recordings } = await get("recorder?running=true&room=" + encodeURIComponent(id));
    const running = recordings.filter((r) => r.state !== "ending");
    if (!running.length) throw Object.assign(new Error("this site runs no recording of the room; a client may record it"), { status: 404 });
    await Promise.all(running.map((r) => call("POST", `recorder/${r.id}/stop`, {})));
  });
}

/** @param {Room} room */
function prepareStream({ id }) {
  byId("stream-room").value = id;
  addEventListener("hashchange", () => byId("stream-title").scrollIntoView(), { once: true });
  location.hash = "#media";
}

/**
 * @param {Room} room
 * @param {() => unknown} refresh
 */
export function buildRoomActions(room, refresh) {
  if (room.name_hidden) return [];
  const { id, locked } = room, label = labelOf(id, room.title);
  /** @type {(what: string, method: string, rest: string, body?: object) => Promise<unknown>} */
  const change = (what, method, rest, body) =>
    act(`${what} ${label}`, method, roomPath(id, rest), body).then(refresh);
  const lock = locked ? "Unlock" : "Lock";
  const questions = {
    bans: `Lift all bans in ${label}? “Access and links” lists them, and lifts a single one.`,
    end: `End the meeting in ${label} and disconnect all participants?`,
    delete: `Delete ${label} with its passwords, chat, bans, links, PIN and stream keys? A running meeting ends. This cannot be undone.`,
  };
  return [
    actionButton("Settings", () => showSettings(room)),
    actionButton("Passwords", () => showPasswords(room)),
    actionButton("Access and links", () => showGrants(id), { reads: true }),
    actionButton("Breakout rooms", () => showBreakouts(id), { reads: true }),
    actionButton(room.recording ? "Stop recording" : "Record", () => toggleRecording(room), { key: "record" }),
    actionButton("Stream", () => prepareStream(room)),
    actionButton(lock, () => change(lock, "POST", "/lock", { on: !locked }), { key: "lock" }),
    actionButton("Lift bans", () => confirm(questions.bans) && change("Lift the bans in", "DELETE", "/bans")),
    actionButton("End meeting", () => confirm(questions.end) && change("End the meeting in", "POST", "/close"), { danger: true }),
    room.deletable && actionButton("Delete room", () => confirm(questions.delete) && change("Delete", "DELETE", "?strict=true"), { danger: true }),
  ];
}
