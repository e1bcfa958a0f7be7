// The badges that describe a room's state.

import { isSilent } from "./site.js";
import { badge } from "./table.js";

/** @param {import("./site.js").Room} room */
export function buildRoomBadges(room) {
  const password = room.secured.length > 0 && !room.password_gap && "password";
  const flags = [
    room.configured ? "configured" : room.defined && "kept", room.stopped && "not running", room.locked && "locked",
    room.requires ? room.requires + " required" : password, room.waiting_room && "waiting room", room.breakout_rooms && "breakout rooms",
    room.recording && "recording", room.streaming && "public stream",
  ];
  const warnings = [room.password_gap, isSilent(room.node) && "stale"];
  return [...flags.flatMap((text) => text ? badge(text) : []), ...warnings.flatMap((text) => text ? badge(text, "bad") : [])];
}
