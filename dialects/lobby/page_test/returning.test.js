import assert from "node:assert/strict";
import { test } from "node:test";
import { comeBack } from "../page/returning.js";

const trouble = (code) => Object.assign(new Error(code), { code });

test("who has lost the server waits, is told what for, and comes back", async (t) => {
  const answers = [new Error("refused"), { ok: false }, { ok: true }, { ok: true }, { ok: true }];
  t.mock.method(globalThis, "fetch", async () => {
    const a = answers.shift();
    if (a instanceof Error) throw a;
    return a;
  });
  const tries = [trouble("unreachable"), trouble("busy"), null], said = [];
  await comeBack({
    every: 0, going: () => true, say: (text) => said.push(text),
    enter: async () => {
      const e = tries.shift();
      if (e) throw e;
    },
  });
  assert.equal(tries.length, 0);
  assert.match(said[0], /does not answer.*reconnected automatically/);
  assert.match(said.at(-1), /not accepting participants yet/);
});

test("what keeps us out for good ends waiting, and so does our user", async (t) => {
  t.mock.method(globalThis, "fetch", async () => ({ ok: true }));
  const enter = async () => { throw trouble("banned"); };
  await assert.rejects(comeBack({ every: 0, going: () => true, say() {}, enter }), { code: "banned" });
  await comeBack({ every: 0, going: () => false, say() {}, enter });
});
