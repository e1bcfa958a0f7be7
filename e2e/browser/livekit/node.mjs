// LiveKit's SDKs for Node: window.client is that of page.js by @livekit/rtc-node, window.server is
// livekit-server-sdk. Each line of input is an expression in JSON; results go to descriptor 3.

import { writeSync } from "node:fs";
import { createInterface } from "node:readline";
import * as rtc from "@livekit/rtc-node";
import * as server from "livekit-server-sdk";

const { RoomEvent, TrackSource } = rtc;
const FPS = 5, RATE = 16000, MAINTAIN_RESOLUTION = 2;

const room = new rtc.Room();
const chat = [], data = [], problems = [];
const received = new WeakMap(); // track → what was decoded
let microphone, reconnects = 0;

// The package has no method to mute or to choose a layer. Its core, which Python shares, has both.
const core = (name, value) => globalThis._ffiClientInstance.request({ message: { case: name, value } });
const publication = (p, source) => [...p.trackPublications.values()].findLast((t) => t.source === source);

async function decode(track) {
  const got = { frames: 0, energy: 0 };
  received.set(track, got);
  if (track.kind === rtc.TrackKind.KIND_VIDEO) {
    for await (const { frame } of new rtc.VideoStream(track)) Object.assign(got, { frames: got.frames + 1, width: frame.width });
  } else {
    for await (const frame of new rtc.AudioStream(track, { sampleRate: RATE, numChannels: 1, frameSizeMs: 200 })) {
      if (frame.data.some((sample) => sample > 1000)) got.energy++;
    }
  }
}

room
  .on(RoomEvent.TrackSubscribed, decode)
  .on(RoomEvent.DataReceived, (payload) => data.push(new TextDecoder().decode(payload)))
  .on(RoomEvent.Reconnected, () => reconnects++)
  .on(RoomEvent.Disconnected, (reason) => problems.push(`disconnected: ${reason}`));
room.registerTextStreamHandler("lk.chat", async (reader, from) => {
  chat.push({ text: await reader.readAll(), name: room.remoteParticipants.get(from.identity)?.name });
});
room.registerByteStreamHandler("file", async (reader) => data.push(`${Buffer.concat(await reader.readAll()).length} bytes`));

function camera(width, height) {
  const source = new rtc.VideoSource(width, height), pixels = new Uint8Array(width * height * 3 / 2);
  let n = 0;
  setInterval(() => source.captureFrame(new rtc.VideoFrame(pixels.fill(n += 8, 0, 16 * width), width, height, rtc.VideoBufferType.I420)), 1000 / FPS);
  return rtc.LocalVideoTrack.createVideoTrack("camera", source);
}

function beeper() {
  const source = new rtc.AudioSource(RATE, 1);
  const beep = Int16Array.from({ length: RATE / 2 }, (_, i) => (i < RATE / 4 ? 12000 * Math.sin(2 * Math.PI * 440 * i / RATE) : 0));
  (async () => {
    for (;;) await source.captureFrame(new rtc.AudioFrame(beep, RATE, 1, beep.length)); // waits while the queue is full
  })();
  return rtc.LocalAudioTrack.createAudioTrack("microphone", source);
}

function describe(p) {
  const sound = publication(p, TrackSource.SOURCE_MICROPHONE), picture = publication(p, TrackSource.SOURCE_CAMERA);
  return { ...received.get(picture?.track), energy: received.get(sound?.track)?.energy, name: p.name, identity: p.identity, sid: p.sid, muted: !sound || sound.muted };
}

const client = {
  async join(url, token, { width, height }) {
    await room.connect(url, token, { autoSubscribe: true, dynacast: true });
    const me = room.localParticipant;
    me.registerRpcMethod("echo", async ({ payload }) => payload);
    const sound = await me.publishTrack(microphone = beeper(), new rtc.TrackPublishOptions({ source: TrackSource.SOURCE_MICROPHONE }));
    await sound.waitForSubscription(); // as agents do
    await me.publishTrack(camera(width, height), new rtc.TrackPublishOptions({
      source: TrackSource.SOURCE_CAMERA, simulcast: true, degradationPreference: MAINTAIN_RESOLUTION, videoEncoding: { maxBitrate: 60000n, maxFramerate: FPS },
    }));
  },
  say: (text) => room.localParticipant.sendText(text, { topic: "lk.chat" }),
  send: (text, reliable, to) => room.localParticipant.publishData(new TextEncoder().encode(text), { reliable, destination_identities: [to] }),
  async sendBytes(size, to) {
    const writer = await room.localParticipant.streamBytes({ topic: "file", destinationIdentities: [to] });
    await writer.write(new Uint8Array(size));
    await writer.close();
  },
  call: (payload, to) => room.localParticipant.performRpc({ destinationIdentity: to, method: "echo", payload }),
  rename: (name) => room.localParticipant.updateName(name),
  mute: (mute) => core("localTrackMute", { trackHandle: microphone.ffi_handle.handle, mute }),
  choose(quality) {
    for (const p of room.remoteParticipants.values()) {
      core("setRemoteTrackPublicationQuality", { trackPublicationHandle: publication(p, TrackSource.SOURCE_CAMERA).ffiHandle.handle, quality });
    }
  },
  leave: () => room.disconnect(),
  async visit(url, token) {
    const other = new rtc.Room();
    await other.connect(url, token);
    await other.disconnect();
  },
  stats: () => ({ chat, data, problems, reconnects, participants: [...room.remoteParticipants.values()].map(describe) }),
};

for await (const line of createInterface({ input: process.stdin })) {
  const run = new Function("window", `return (async () => (${JSON.parse(line)}))()`);
  const result = await run({ client, server }).then((value) => ({ value }), (e) => ({ error: e.stack || String(e) }));
  writeSync(3, JSON.stringify(result) + "\n");
}
process.exit();
