// A caption worker for LiveKit's agents framework. It runs pocketsphinx for each speaker, so it needs no outside
// service, but it recognizes only English, and poorly. For real meetings, replace transcribe with a better recognizer.
//
// The manual's page reference/dialects/livekit.md shows how to run it.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import { AutoSubscribe, ServerOptions, WorkerPermissions, cli, defineAgent } from "@livekit/agents";
import { AudioStream, RoomEvent } from "@livekit/rtc-node";

/** @import { Participant, Room, Track } from "@livekit/rtc-node" */

/**
 * Yields a track's audio in the format that pocketsphinx reads: 16 kHz, mono, 16 bits.
 * @param {Track} track
 */
async function* readSamples(track) {
  for await (const { data } of new AudioStream(track, 16000, 1)) yield Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}

/**
 * Sends each sentence of a track to the room as the speaker's transcription, until the track ends.
 * @param {Room} room
 * @param {Track} track
 * @param {Participant} speaker
 */
async function transcribe(room, track, speaker) {
  const agent = room.localParticipant;
  const trackID = track.sid;
  if (!agent || !trackID) throw new Error(`cannot transcribe ${speaker.identity}: the track is not in a connected room`);

  // cat turns the socket of Node.js into a pipe, which pocketsphinx can open.
  const sphinx = spawn("sh", ["-c", "cat | pocketsphinx_continuous -infile /dev/stdin -logfn /dev/null"]);
  pipeline(readSamples(track), sphinx.stdin).catch(console.error);
  for await (const sentence of createInterface({ input: sphinx.stdout })) {
    const attributes = { "lk.transcription_final": "true", "lk.segment_id": randomUUID(), "lk.transcribed_track_id": trackID };
    const stream = await agent.streamText({ topic: "lk.transcription", senderIdentity: speaker.identity, attributes });
    await stream.write(sentence);
    await stream.close();
  }
}

export default defineAgent({
  entry: async (ctx) => {
    ctx.room.on(RoomEvent.TrackSubscribed, (track, _, speaker) => transcribe(ctx.room, track, speaker).catch(console.error));
    await ctx.connect(undefined, AutoSubscribe.AUDIO_ONLY);
  },
});

cli.runApp(
  new ServerOptions({
    agent: import.meta.filename,
    agentName: "captions",
    permissions: Object.assign(new WorkerPermissions(), { hidden: true, canPublish: false }),
    host: "127.0.0.1",
    initializeProcessTimeout: 60_000,
  }),
);
