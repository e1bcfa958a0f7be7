import assert from "node:assert/strict";
import { test } from "node:test";
import { watchHeartbeat } from "../page/heartbeat.js";

const CONNECTING = 0, OPEN = 1, CLOSED = 3;

for (const [name, beats, probeState, dead] of [
  ["a change of network", 1, OPEN, true],
  ["a healthy connection", Infinity, OPEN, false],
  ["an outage", 1, CONNECTING, false],
  ["a node that refuses new connections", 1, CLOSED, false],
]) {
  test(`${name} ${dead ? "ends" : "keeps"} the WebSocket`, (t) => {
    t.mock.timers.enable();
    globalThis.WebSocket = Object.assign(class {
      readyState = probeState;
      close() {}
    }, { CONNECTING, OPEN, CLOSED });
    const ws = new EventTarget(), ondead = t.mock.fn(), stop = watchHeartbeat(ws, ondead);
    for (let step = 0; step < (dead ? 10 : 40); step++) {
      if (step % 4 === 0 && step / 4 < beats) ws.dispatchEvent(new MessageEvent("message", { data: new Blob() }));
      t.mock.timers.tick(500);
    }
    stop();
    assert.equal(ondead.mock.callCount(), Number(dead));
  });
}

test("a probe that has started on the previous network is replaced", (t) => {
  t.mock.timers.enable();
  const states = [CONNECTING, OPEN];
  globalThis.WebSocket = Object.assign(class {
    readyState = states.shift();
    close() {}
  }, { CONNECTING, OPEN, CLOSED });
  const ws = new EventTarget(), ondead = t.mock.fn(), stop = watchHeartbeat(ws, ondead);
  ws.dispatchEvent(new MessageEvent("message", { data: new Blob() }));
  for (let step = 0; step < 14; step++) t.mock.timers.tick(500);
  stop();
  assert.equal(ondead.mock.callCount(), 1);
});
