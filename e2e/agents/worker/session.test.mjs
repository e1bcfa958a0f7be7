// An AgentSession with the default room options and without models. It plays a tone once it has heard its user.
import { ReadableStream } from "node:stream/web";
import { fileURLToPath } from "node:url";

import { AgentServer, ServerOptions, defineAgent, initializeLogger, stt, voice } from "@livekit/agents";
import { AudioFrame } from "@livekit/rtc-node";

const rate = 24000;

function* tone() {
  for (let second = 0; second < 60; second++) {
    yield new AudioFrame(Int16Array.from({ length: rate }, (_, i) => 10000 * Math.sin(i / 8)), rate, 1, rate);
  }
}

// Listener stands in for speech recognition, so that the session passes its input to sttNode.
class Listener extends stt.STT {
  label = "listener";
}

class Responder extends voice.Agent {
  async sttNode(audio) {
    void (async () => {
      let heard = false;
      for await (const frame of audio) {
        if (!heard && frame.data.some((sample) => sample !== 0)) {
          heard = true;
          this.session.say("I hear you", { audio: ReadableStream.from(tone()) });
        }
      }
    })();
    return new ReadableStream();
  }
}

export default defineAgent({
  entry: async (ctx) => {
    const session = new voice.AgentSession({
      stt: new Listener({ streaming: true, interimResults: false }),
      vad: null,
      turnHandling: { turnDetection: null, interruption: { mode: "vad" } },
    });
    await session.start({ agent: new Responder({ instructions: "" }), room: ctx.room, record: false });
  },
});

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  initializeLogger({ pretty: false, level: "info" });
  const [wsURL, apiKey, apiSecret] = process.argv.slice(2);
  const server = new AgentServer(
    new ServerOptions({
      agent: fileURLToPath(import.meta.url),
      wsURL,
      apiKey,
      apiSecret,
      host: "127.0.0.1",
      requestFunc: (job) => job.accept("Assistant"),
      loadFunc: async () => 0.1,
      initializeProcessTimeout: 60_000,
    }),
  );
  server.event.on("worker_registered", () => console.log("REGISTERED"));
  await server.run();
}
