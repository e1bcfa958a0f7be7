import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingName, spreadRetry } from "../page/retries.js";
import { Trouble } from "../page/wire.js";

test("only a large meeting on a slow server spreads its retries", (t) => {
  t.mock.method(Math, "random", () => 0.5);
  assert.deepEqual([[0, 500], [16000, 4], [16000, 500], [16000, 5000]].map((args) => spreadRetry(...args)), [0, 20, 2500, 5000]);
  assert.equal(spreadRetry(16000, 19, 25), 2500, "a guest in one of 25 breakout rooms");
});

test("a rename without a result is repeated, unless a moderator has given a name", async () => {
  for (const [inRoom, want] of [["Ann", ["Cleo"]], ["Bea", ["Cleo"]], ["Cleo", []], ["Given", []]]) {
    let online = false;
    const sent = [], name = new PendingName(async (next) => {
      if (!online) throw new Trouble("unreachable", "");
      sent.push(next);
    });
    const results = [name.request("Bea", "Ann"), name.request("Cleo", "Ann")];
    online = true;
    await name.repeat(inRoom);
    await name.repeat(inRoom);
    await Promise.all(results);
    assert.deepEqual(sent, want);
  }
});

test("a refused rename is not repeated", async (t) => {
  const send = t.mock.fn(() => Promise.reject(new Trouble("forbidden", ""))), name = new PendingName(send);
  await assert.rejects(name.request("Bea", "Ann"));
  await name.repeat("Ann");
  assert.equal(send.mock.callCount(), 1);
});
