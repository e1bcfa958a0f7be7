// A busy page reads an answer long after it has come. The picture that it is about must not be lost.

import assert from "node:assert/strict";
import { test } from "node:test";
import { serve } from "./server.js";
import { Frames } from "../page/wire.js";

const settled = () => new Promise(setImmediate);

globalThis.MediaStream = class {};
globalThis.RTCPeerConnection = class {
  iceGatheringState = "complete";
  localDescription = { sdp: "the answer" };
  async setRemoteDescription() {}
  async setLocalDescription() {}
  async createAnswer() {}
  addEventListener() {}
  getReceivers() { return []; }
  close() {}
};

const ben = { u8sPartyID: "b", contact: { u8sDisplayName: "Ben" }, media: [{ eMediaType: 2 }] };
const result = ({ invokeID }, fields) => ({ result: { invokeID, result: { result: fields } } });

// Each server returns what it says at once, and puts what is read late into a list.
const servers = {
  asn({ invoke: i }, late) {
    if (i.operationName === "asnJoinConference") return result(i, { u8sPartyID: "a", parties: [ben], iKeepAliveTimeout: 30000 });
    if (i.operationName !== "asnSubscribeMedia") return null;
    late.push(result(i, { u8sSubscriptionID: "s" }), { invoke: { operationName: "asnSDPOffer", argument: { u8sSubscriptionID: "s", u8sSDP: "v=0" } } });
    return null;
  },
  nkmedia({ cmd, tid, data }, late) {
    const ok = (fields) => ({ result: "ok", tid, data: fields });
    if (data.type !== "listen") return ok({ get_info: { members: { b: { role: "publisher", user_id: "Ben" } } }, msglog_get: [] }[cmd]);
    late.push(ok({ offer: { sdp: "v=0" } }));
    return null;
  },
};

for (const [dialect, server] of Object.entries(servers)) {
  test(`${dialect} answers an offer that it reads half a minute late`, async (t) => {
    const { Client } = await import(`../page/${dialect}.js`);
    const timers = new Map();
    t.mock.method(globalThis, "setTimeout", (f, ms) => timers.set(f, ms) && f);
    t.mock.method(globalThis, "clearTimeout", (f) => timers.delete(f));
    const late = [], frames = new Frames(), sockets = serve((m) => server(m, late));
    const c = new Client({ path: "/x/", frames, room: "team", name: "Ann", stream: null });
    t.after(() => c.leave());
    await c.join();
    await settled();
    for (const [f, ms] of timers) if (ms <= 30000) f();
    for (const doc of late) {
      await settled();
      sockets[0].onmessage({ data: JSON.stringify(doc) });
    }
    await settled();
    assert.ok(frames.list.some((f) => f.dir === "out" && f.text.includes("the answer")));
  });
}

test("nkmedia stays in the meeting when it ends a subscription to a publisher who has left", async (t) => {
  const { Client } = await import("../page/nkmedia.js");
  const event = (subclass, type, id, body) => ({ class: "core", cmd: "event", tid: 1, data: { class: "media", subclass, type, obj_id: id, body } });
  const late = [event("conf", "stopped_member", "team", { session_id: "b" })], destroyed = [], ends = [];
  const sockets = serve((m) => {
    if (m.cmd !== "destroy") return m.cmd && servers.nkmedia(m, late);
    destroyed.push(m.data.session_id);
    return [{ result: "ok", tid: m.tid }, event("session", "destroyed", m.data.session_id, { code: 100011 })];
  });
  const c = new Client({ path: "/x/", frames: new Frames(), room: "team", name: "Ann", stream: null }).on("over", (x) => ends.push(x.why));
  t.after(() => c.leave());
  await c.join();
  await settled();
  for (const doc of late) sockets[0].onmessage({ data: JSON.stringify(doc) });
  await settled();
  assert.equal(destroyed.length, 1);
  assert.deepEqual(ends, []);
});
