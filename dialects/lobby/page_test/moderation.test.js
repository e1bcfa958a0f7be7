import assert from "node:assert/strict";
import { test } from "node:test";
import "./dom.js";
import { Moderation } from "../page/moderation.js";

test("Mute all includes a client that may only appear muted", () => {
  const people = [{ id: "self", self: true }, { id: "live" }, { id: "muted", muted: true }, { id: "stalled", muted: true }];
  const client = { findMember: (id) => ({ muteInferred: id === "stalled" }), muteOthers: (ids) => ids };
  new Moderation({ people, run: (action) => action(client) });
  assert.deepEqual(globalThis.document.getElementById("mute-all").onclick(), ["live", "stalled"]);
});
