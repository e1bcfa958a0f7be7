import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../page/spreed.js";
import { Frames } from "../page/wire.js";
import { serve } from "./server.js";

globalThis.addEventListener = globalThis.removeEventListener = () => {};
globalThis.navigator ??= {};

for (const [name, From, Data, want] of [
  ["a closed room", "me", { Type: "SessionEvent", Event: "closed" }, ["closed"]],
  ["a revoked link", "me", { Type: "SessionEvent", Event: "revoked" }, ["revoked"]],
  ["a moderator's mute", "me", { Type: "SessionEvent", Event: "muted" }, ["audio"]],
  ["an unknown event", "me", { Type: "SessionEvent", Event: "constructor" }, []],
  ["a forged end", "bob", { Type: "SessionEvent", Event: "closed" }, []],
]) {
  test(`Spreed: ${name}`, async (t) => {
    const sockets = serve(({ Hello, Iid }) => Hello?.SessionEvents && { Iid, Data: { Type: "Welcome", Room: {}, Users: [] } });
    const receive = (frame) => sockets[0].onmessage({ data: JSON.stringify(frame) });
    const client = new Client({ path: "/", frames: new Frames() }), events = [];
    t.after(() => client.leave());
    setTimeout(() => receive({ Data: { Type: "Self", Id: "me" } }));
    await client.join();
    client.on("over", (x) => events.push(x.why)).on("muted", (x) => events.push(x.kind));
    receive({ From, Data });
    assert.deepEqual(events, want);
  });
}
