// Streams a room with LiveKit's server SDK for Node, and prints the egress ids and the verified webhooks as JSON.
// The argument is the JSON of streamScript in e2e/livekit.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import {
  EgressClient, EncodedFileOutput, EncodingOptions, S3Upload, SegmentedFileOutput, SegmentedFileProtocol, StreamOutput, WebhookReceiver,
} from "livekit-server-sdk";

const a = JSON.parse(process.argv[2]);
const events = new Map();
const receiver = new WebhookReceiver(a.Key, a.Secret);
const server = createServer(async (request, response) => {
  const event = await receiver.receive(await text(request), request.headers.authorization);
  events.set(event.id, event);
  response.end();
});
await once(server.listen(Number(a.WebhookAddr.split(":")[1]), "127.0.0.1"), "listening");

// The update goes to another node than the start.
const [client, other] = a.Nodes.map((url) => new EgressClient(url, a.Key, a.Secret));

async function waitFor(what, isDone) {
  for (const deadline = Date.now() + 90_000; !(await isDone()); await setTimeout(100)) {
    assert(Date.now() < deadline, `timeout: ${what}; the webhooks are ${JSON.stringify([...events.values()])}`);
  }
}

const waitForWebhook = (id, what, matches) => waitFor(what, () => [...events.values()].some((e) => e.egressInfo?.egressId === id && matches(e)));
const countSegments = async (egressId) => (await other.listEgress({ egressId }))[0].segmentResults[0].segmentCount;

const encodingOptions = new EncodingOptions({ width: 640, height: 360, framerate: 15, videoBitrate: 600 });
const streamTo = (...urls) => new StreamOutput({ urls });
for (const [url, code] of [["rtmp://127.0.0.2/live/planted-key", "permission_denied"], ["rtmp://", "invalid_argument"], ["twitch://planted", "unimplemented"]]) {
  await assert.rejects(client.startRoomCompositeEgress(a.Room, streamTo(url)), (e) => e.code === code && !e.message.includes("planted"), url);
}

const { egressId: room } = await client.startRoomCompositeEgress(a.Room, {
  stream: streamTo(a.First),
  segments: new SegmentedFileOutput({ filenamePrefix: "{room_name}/part", playlistName: "all.m3u8", livePlaylistName: "live.m3u8", segmentDuration: 2 }),
  file: new EncodedFileOutput({ filepath: "whole" }),
}, { layout: "grid", encodingOptions });
const { egressId: participant } = await client.startParticipantEgress(a.Room, "ann", {
  segments: new SegmentedFileOutput({
    protocol: SegmentedFileProtocol.HLS_FMP4_PROTOCOL, playlistName: "hls/{publisher_identity}.m3u8", segmentDuration: 2,
    output: { case: "s3", value: S3Upload.fromJsonString(a.S3) },
  }),
}, { encodingOptions });

await waitForWebhook(room, "the first URL has started", (e) => e.egressInfo.streamResults[0].startedAt > 0);
await waitFor("the participants have appeared", async () => await countSegments(room) >= 6 && await countSegments(participant) >= 6);
await other.stopEgress(participant);
await other.updateStream(room, [a.Second, a.Refused], [a.First]);
await other.updateLayout(room, "single-speaker");
await waitForWebhook(room, "the refused URL has failed", (e) => e.egressInfo.streamResults[2]?.error);
const play = () => promisify(execFile)("ffmpeg", ["-y", "-i", a.Second, "-t", "4", "-c", "copy", a.SecondFile], { timeout: 60_000 });
await waitFor("mediamtx plays the stream", () => play().catch(() => false));
await other.stopEgress(room);
for (const id of [room, participant]) {
  await waitForWebhook(id, "egress_ended", (e) => e.event === "egress_ended");
}
await assert.rejects(client.updateStream(room, [a.First]), { code: "failed_precondition" });

console.log(JSON.stringify({ room, participant, events: [...events.values()] }));
server.close();
server.closeAllConnections();
