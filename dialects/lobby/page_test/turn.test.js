import assert from "node:assert/strict";
import { test } from "node:test";
import { Stream, Track } from "./dom.js";
import { serve } from "./server.js";
import { Client } from "../page/nkmedia.js";
import { Frames } from "../page/wire.js";

test("NkMEDIA uses the TURN servers of its login", async () => {
  const iceServers = [{ urls: ["turn:turn.example"], username: "u", credential: "c" }], configurations = [];
  globalThis.RTCPeerConnection = class {
    constructor(configuration) {
      configurations.push(configuration);
      throw new Error("no media in this test");
    }
  };
  serve((m) => ({ result: "ok", tid: m.tid, data: { session_id: "s", ice_servers: iceServers } }));
  await assert.rejects(new Client({ path: "/", frames: new Frames(), room: "team", name: "Ann", stream: new Stream([new Track("audio")]) }).join());
  assert.deepEqual(configurations, [{ iceServers }]);
});
