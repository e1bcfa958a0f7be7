import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../page/spreed.js";

globalThis.removeEventListener = () => {};

for (const [name, from, message, reply, want] of [
  ["a closed room", "me", "* the meeting has ended", {}, ["time"]],
  ["a time limit", "me", "* the meeting has reached its time limit", {}, ["time"]],
  ["a kick by the operator", "me", "* removed you from the room", {}, ["kicked"]],
  ["a kick by a moderator", "bob", "* removed you from the room", { Code: "not_in_room" }, ["kicked"]],
  ["a forged kick", "bob", "* removed you from the room", {}, []],
  ["a forged end", "bob", "* the meeting has ended", {}, []],
]) {
  test(`Spreed: ${name}`, async () => {
    const client = new Client({}), reasons = [];
    client.id = "me";
    client.ending.listUsers = async () => reply;
    client.on("over", (x) => reasons.push(x.why));
    client.chatted({ To: "", Chat: { Message: message } }, from);
    await client.ending.onLeft("bob");
    assert.deepEqual(reasons, want);
  });
}
