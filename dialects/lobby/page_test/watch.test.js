import assert from "node:assert/strict";
import { test } from "node:test";
import { Watch, addresses, why } from "../page/watch.js";

Object.defineProperty(globalThis, "navigator", { value: { userAgent: "Chrome/150" } });

const sdp = "v=0\r\na=candidate:1 1 udp 1 10.0.0.5 7000 typ host\r\na=candidate:2 1 tcp 1 10.0.0.5 7000 typ host\r\na=candidate:3 1 udp 1 fd00::5 7000 typ host\r\n";

function watched(client) {
  const tiles = {};
  const w = new Watch((id, text) => { tiles[id] = text; });
  return { tiles, at: (seconds) => w.look(client, seconds * 1000) };
}

test("within ten seconds a tile says why nothing comes", () => {
  const bad = { connectionState: "connecting", remoteDescription: { sdp } };
  const good = { connectionState: "connected", remoteDescription: { sdp } };
  const client = { id: "me", connections: () => [{ id: "ann", pc: bad }, { id: "ben", pc: good }, { id: "me", pc: good }] };
  const { tiles, at } = watched(client);
  at(0);
  at(5);
  assert.deepEqual(Object.values(tiles).filter(Boolean), []);
  at(9);
  assert.match(tiles.ann, /are not arriving.*10\.0\.0\.5:7000, \[fd00::5\]:7000.*media\.advertise/);
  assert.ok(!tiles.ben && !tiles.me);
  bad.connectionState = "connected";
  at(10);
  assert.equal(tiles.ann, "");
  bad.connectionState = "disconnected"; // and lost later
  at(12);
  assert.equal(tiles.ann, "");
  at(18);
  assert.match(tiles.ann, /are not arriving/);
});

test("a reconnection removes the text from a tile that stays", () => {
  const pc = { connectionState: "failed", remoteDescription: { sdp } }, client = { id: "me", connections: () => [{ id: "me", pc }] };
  let shown = "";
  const w = new Watch((_, text) => { shown = text; });
  w.look(client, 0);
  assert.match(shown, /cannot see or hear you/);
  w.stop();
  assert.equal(shown, "");
});

test("a next try is no news", () => {
  const failed = { connectionState: "failed", remoteDescription: null };
  let list = [{ id: "me", pc: failed }, { id: "ann", pc: failed }];
  const { tiles, at } = watched({ id: "me", connections: () => list });
  at(0);
  assert.match(tiles.me, /cannot see or hear you.*not answered/);
  list = [];
  at(1);
  list = ["me", "ann"].map((id) => ({ id, pc: { connectionState: "new", remoteDescription: null } }));
  at(2);
  assert.match(tiles.me, /cannot see or hear you/);
  assert.match(tiles.ann, /are not arriving/);
  list = [];
  at(8);
  assert.equal(tiles.ann, ""); // she sends nothing any more
  assert.match(tiles.me, /cannot see or hear you/); // we have given up
});

test("who sends on each connection is unseen when all fail", () => {
  const a = { connectionState: "failed", remoteDescription: { sdp } }, b = { connectionState: "failed", remoteDescription: { sdp } };
  const { tiles, at } = watched({ id: "me", sendsOnAll: true, connections: () => [{ id: "ann", pc: a }, { id: "ben", pc: b }] });
  at(0);
  assert.match(tiles.me, /^The others cannot see/);
  b.connectionState = "connected";
  at(1);
  assert.equal(tiles.me, "");
  assert.match(tiles.ann, /^Audio and video/);
});

test("Firefox leaves out addresses of this machine", () => {
  const pc = { remoteDescription: { sdp: "a=candidate:1 1 udp 1 127.0.0.1 7000 typ host\n" } };
  assert.match(why(pc, "Firefox/140"), /media\.peerconnection\.ice\.loopback/);
  assert.doesNotMatch(why(pc, "Chrome/150"), /ice\.loopback/);
  assert.deepEqual(addresses(undefined), []);
  assert.match(why({ remoteDescription: { sdp: "v=0" } }, ""), /no media address/);
});
