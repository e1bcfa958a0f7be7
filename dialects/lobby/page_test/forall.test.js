import assert from "node:assert/strict";
import { test } from "node:test";
import { requestForEach } from "../page/forall.js";
import { Client } from "../page/meetingclient.js";
import { LIVE, Signalling } from "../page/signalling.js";
import { Socket, Trouble } from "../page/wire.js";

const guests = Array.from({ length: 1000 }, (_, id) => ({ id }));

test("an action for all continues after a refusal and a departure", async () => {
  let sent = 0;
  const result = requestForEach(guests, async (id) => {
    sent++;
    if (id < 2) throw new Trouble(["forbidden", "not found"][id], `reason ${id}`);
  });
  assert.equal(sent, 500);
  assert.deepEqual(await result, { missed: [guests[0]], reason: "reason 0" });
  assert.equal(sent, 1000);
});

test("an action for all reports the rest after a lost connection", async () => {
  const { missed } = await requestForEach(guests, (id) => id < 91 || Promise.reject(new Trouble("unreachable", "")));
  assert.deepEqual(missed, guests.slice(91));
});

/** Returns the socket that the next Signalling opens. */
function mockSocket(t) {
  const ws = { addEventListener: (_, onheartbeat) => setInterval(onheartbeat, 2000), close() {} };
  const sent = [], socket = { sent, ws, send: (frame) => sent.push(frame), close() {} };
  Object.assign(globalThis, { window: globalThis, location: { href: "https://meet.example/" }, addEventListener() {} });
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  t.mock.method(Socket, "open", async () => socket);
  return socket;
}

test("a slow series keeps its connection for as long as results arrive", async (t) => {
  const socket = mockSocket(t), signalling = new Signalling(), { mock: lost } = t.mock.method(signalling, "onlost");
  await signalling.open();
  for (let i = 0; i < 4; i++) signalling.post("admit");
  for (const id of [1, 2, 3]) {
    t.mock.timers.tick(15000);
    socket.onmessage({ type: "result", data: { id } });
  }
  assert.equal(lost.callCount(), 0);
  t.mock.timers.tick(20000);
  assert.equal(lost.callCount(), 1);
});

test("a tile that was never visible costs no request", async (t) => {
  const socket = mockSocket(t), client = new Client({});
  client.join();
  await new Promise(globalThis.setImmediate);
  socket.onmessage({ type: "member", data: { id: "a" } });
  socket.onmessage({ type: "stream", data: { id: "camera", owner: "a", video: LIVE } });
  for (const video of [false, true, false, false]) client.configure("a", { video });
  assert.deepEqual(socket.sent.filter((q) => q.type === "watch").map((q) => q.on), [true, false]);
});
