import assert from "node:assert/strict";
import { test } from "node:test";
import { Attendance } from "../page/attendance.js";

function useStorage(storage) { Object.defineProperty(globalThis, "localStorage", { value: storage, configurable: true }); }

const keyOf = (room) => new Attendance({ room }).store().key;

test("all rooms and links share one key, for a day", (t) => {
  let stored = '{"rooms": "[1]"}';
  useStorage({ getItem: () => stored, setItem: (_, value) => { stored = value; } });
  const first = keyOf("a");
  assert.equal(keyOf("a"), first);
  for (let i = 0; i < 20; i++) assert.equal(keyOf("room " + i), first);
  const second = keyOf("a"), tomorrow = Date.now() + 25 * 3600e3;
  assert.equal(new Attendance({ invite: "code" }).store().key, first);
  assert.notEqual(new Attendance({ room: "a" }, "another user").store().key, first);
  t.mock.method(Date, "now", () => tomorrow);
  assert.notEqual(keyOf("a"), second);
});

test("without storage, the key lasts for the visit", () => {
  useStorage(undefined);
  const attendance = new Attendance({ room: "a" });
  assert.equal(attendance.store().key, attendance.store({ joined: true }).key);
});

test("a banned browser keeps its key until it has joined again", (t) => {
  let stored = "{}", now = Date.now();
  useStorage({ getItem: () => stored, setItem: (_, value) => { stored = value; } });
  t.mock.method(Date, "now", () => now);
  const { key } = new Attendance({ room: "a" }).store({ banned: true });
  now += 31 * 24 * 3600e3;
  assert.equal(new Attendance({ invite: "another link" }).store().key, key);
  assert.equal(new Attendance({ room: "a" }).store({ banned: false }).key, key);
  now += 25 * 3600e3;
  assert.notEqual(keyOf("a"), key);
});
