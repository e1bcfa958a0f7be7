// An agent without a model. It echoes the audio of all participants, and sends a fixed transcription for each one
// from which audio has arrived.
import { fileURLToPath } from "node:url";

import { AgentServer, ServerOptions, defineAgent, initializeLogger } from "@livekit/agents";
import { AudioMixer, AudioSource, AudioStream, LocalAudioTrack, RoomEvent, TrackKind, TrackPublishOptions, TrackSource } from "@livekit/rtc-node";

const rate = 48000;

async function transcribe(room, speaker, text) {
  const attributes = { "lk.transcription_final": "true", "lk.segment_id": `SG_${speaker}` };
  const writer = await room.localParticipant.streamText({ topic: "lk.transcription", senderIdentity: speaker, attributes });
  await writer.write(text);
  await writer.close();
}

// listen yields a track's frames, and calls heard at the first one that is not silent.
async function* listen(track, heard) {
  for await (const frame of new AudioStream(track, rate, 1)) {
    if (heard && frame.data.some((sample) => sample !== 0)) {
      await heard();
      heard = null;
    }
    yield frame;
  }
}

export default defineAgent({
  entry: async (ctx) => {
    const mixer = new AudioMixer(rate, 1, { blocksize: rate / 100 });
    ctx.room.on(RoomEvent.TrackSubscribed, (track, _, participant) => {
      if (track.kind === TrackKind.KIND_AUDIO) {
        mixer.addStream(listen(track, () => transcribe(ctx.room, participant.identity, ctx.job.metadata)));
      }
    });
    await ctx.connect();
    const source = new AudioSource(rate, 1);
    const options = new TrackPublishOptions({ source: TrackSource.SOURCE_MICROPHONE, dtx: false });
    await ctx.room.localParticipant.publishTrack(LocalAudioTrack.createAudioTrack("echo", source), options);
    void (async () => {
      for await (const frame of mixer) await source.captureFrame(frame);
    })();
  },
});

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  initializeLogger({ pretty: false, level: "info" });
  const server = new AgentServer(
    new ServerOptions({
      agent: fileURLToPath(import.meta.url),
      agentName: "echo",
      wsURL: process.argv[2],
      apiKey: "devkey",
      apiSecret: "secret",
      host: "127.0.0.1",
      requestFunc: (job) => job.accept("Echo"),
      loadFunc: async () => 0.1,
      initializeProcessTimeout: 60_000,
    }),
  );
  server.event.on("worker_registered", () => console.log("REGISTERED"));
  await server.run();
}
