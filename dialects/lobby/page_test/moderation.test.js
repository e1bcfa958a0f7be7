import assert from "node:assert/strict";
import { test } from "node:test";
import "./dom.js";
import { Moderation } from "../page/moderation.js";

test("Mute all includes a client that may only appear muted", async () => {
  const people = [{ id: "self", self: true }, { id: "live" }, { id: "muted", muted: true }, { id: "stalled", muted: true }];
  const muted = [], client = { can: {}, findMember: (id) => ({ muteInferred: id === "stalled" }), muteOthers: (ids) => muted.push(...ids) };
  new Moderation({ people, client: () => client, run: (action) => action(client) });
  await globalThis.document.getElementById("mute-all").onclick();
  assert.deepEqual(muted, ["live", "stalled"]);
});

test("Mute all is one request if the dialect takes a list", async () => {
  const requests = [], client = { can: { muteInOneRequest: true }, muteOthers: (ids) => requests.push(ids) };
  new Moderation({ people: [{ id: "a" }, { id: "b" }], client: () => client, run: (action) => action(client) });
  await globalThis.document.getElementById("mute-all").onclick();
  assert.deepEqual(requests, [["a", "b"]]);
});
