import assert from "node:assert/strict";
import { test } from "node:test";
import { Network } from "../page/network.js";

// A client in a meeting, by whose connection so much comes each time that somebody looks.
function meeting(comes) {
  let bytes = 1000, moved = 0;
  const pc = { getStats: async () => new Map([["t", { type: "transport", bytesReceived: bytes += comes }]]) };
  const client = { connections: () => (comes === null ? [] : [{ id: "ann", pc }]), moved: () => { moved++; } };
  return { network: new Network(() => client, 1), moved: () => moved };
}

test("who has another network connects anew, if nothing comes and the server is there", async () => {
  let up = 0;
  globalThis.fetch = async () => ({ ok: ++up > 2 });
  const m = meeting(0);
  await Promise.all([m.network.check(true), m.network.check(false)]); // browsers tell it more than once
  assert.equal(m.moved(), 1);
  assert.equal(up, 3);
});

test("a change while the one before is looked at is looked at, too", async () => {
  globalThis.fetch = async () => ({ ok: true });
  let looks = 0, moved = 0;
  const pc = { getStats: async () => new Map([["t", { type: "transport", bytesReceived: Math.min(++looks, 2) }]]) };
  const client = { connections: () => [{ pc }], moved: () => { moved++; } }, network = new Network(() => client, 1);
  await Promise.all([network.check(false), network.check(true)]);
  assert.equal(moved, 1);
});

test("what works is left alone", async () => {
  globalThis.fetch = async () => ({ ok: true });
  const m = meeting(10);
  await m.network.check(true);
  assert.equal(m.moved(), 0);
});

test("who is alone comes back only if there was no network", async () => {
  globalThis.fetch = async () => ({ ok: true });
  const m = meeting(null);
  await m.network.check(false);
  assert.equal(m.moved(), 0);
  await m.network.check(true);
  assert.equal(m.moved(), 1);
});

// A client with one connection that has found the new way, and a silent one in a state.
function halfway(state) {
  globalThis.fetch = async () => ({ ok: true });
  const pcs = [[10, "connected"], [0, state]].map(([comes, connectionState]) => {
    let bytes = 0;
    return { connectionState, getStats: async () => new Map([["t", { type: "transport", bytesReceived: bytes += comes }]]) };
  });
  const m = { pcs, times: 0 }, client = { connections: () => pcs.map((pc) => ({ pc })) };
  m.moved = new Promise((r) => { client.moved = () => r(++m.times); });
  return Object.assign(m, { network: new Network(() => client, 1) });
}

test("one connection that finds the new way does not hide that the others are lost", async () => {
  const m = halfway("connected");
  await m.network.check(false);
  assert.equal(m.times, 0);
  m.pcs[1].connectionState = "disconnected";
  assert.equal(await m.moved, 1);
});

test("after a moment without a network, a silent connection is not waited for", async () => {
  for (const [state, times] of [["connected", 1], ["connecting", 0], ["closed", 0]]) {
    const m = halfway(state);
    await Promise.all([m.network.check(false), m.network.check(true)]);
    assert.equal(m.times, times, state);
  }
});

test("a connection that is closed and never gives its numbers holds nothing up", async () => {
  const pc = { connectionState: "closed", getStats: () => new Promise(() => {}) };
  let joined = { connections: () => [{ pc }], moved: () => { joined = null; } };
  const network = new Network(() => joined, 1);
  globalThis.fetch = async () => ({ ok: true });
  await network.check(false);
  assert.equal(network.busy, false);
});
