import assert from "node:assert/strict";
import { test } from "node:test";
import { DataPacket, SignalRequest, SignalResponse, decode, encode } from "../page/lkproto.js";
import { refusal, token } from "../page/lktoken.js";

test("protobuf is written as the wire has it, and unknown fields are skipped", () => {
  assert.deepEqual([...encode(SignalRequest, { mute: { sid: "a", muted: true } })], [42, 5, 10, 1, 97, 16, 1]);
  const withLevel = Uint8Array.of(82, 12, 10, 10, 10, 1, 97, 21, 0, 0, 0, 63, 24, 1);
  assert.deepEqual(decode(SignalResponse, withLevel), { speakersChanged: { speakers: [{ sid: "a", active: true }] } });
  const packet = { streamHeader: { streamId: "ü".repeat(200), timestamp: 1798156880000, textHeader: {} } };
  assert.deepEqual(decode(DataPacket, encode(DataPacket, packet)), packet);
  assert.throws(() => decode(SignalResponse, Uint8Array.of(200)));
});

test("outside of development mode the user is asked for a token", async () => {
  globalThis.fetch = async () => Response.json({ development: false });
  await assert.rejects(token({ room: "team", name: "Ann", password: "of the room" }), { code: "password" });
  assert.equal(await token({ password: " eyJa.b.c\n" }), "eyJa.b.c");
});

test("a refusal says what to do next", async () => {
  for (const [status, code] of [[401, "password"], [403, "refused"], [503, "unreachable"]]) {
    globalThis.fetch = async () => new Response("no", { status });
    assert.equal((await refusal("/livekit/", "eyJa.b.c")).code, code);
  }
});
