// A minimal application of livekit-client. The token is the URL's fragment.
/* global probe, LivekitClient */

const legacyTopic = "lk-chat-topic"; // for versions without text streams
const lines = [];
const elements = new Map(); // by track
const owners = new WeakMap(); // by element
const names = new Map(); // by identity; after a network drop, a message can arrive when its sender has left
let room;

globalThis.adapter = {
  async join() {
    document.body.replaceChildren();
    await probe.loadScript("livekit-client.umd.js");
    room = new LivekitClient.Room();
    room.on("trackSubscribed", (track, _, participant) => {
      elements.set(track, document.body.appendChild(track.attach()));
      owners.set(elements.get(track), participant);
    });
    room.on("participantDisconnected", ({ identity, name }) => names.set(identity, name));
    room.on("trackUnsubscribed", (track) => elements.get(track)?.remove());
    room.on("dataReceived", (data, sender, _, topic) => {
      if (topic === legacyTopic) lines.push(`${sender?.name}: ${JSON.parse(new TextDecoder().decode(data)).message}`);
    });
    room.registerTextStreamHandler?.("lk.chat", async (stream, { identity }) => {
      lines.push(`${room.getParticipantByIdentity(identity)?.name ?? names.get(identity)}: ${await stream.readAll()}`);
    });
    await room.connect(`ws://${location.host}/livekit`, location.hash.slice(1));
    await room.localParticipant.setMicrophoneEnabled(true);
    await room.localParticipant.setCameraEnabled(true);
  },
  async say(message) {
    // Older versions report a full reconnection as complete up to 2 s early, and do not send the data of that time.
    await probe.until(() => !room.engine.attemptingReconnect);
    const me = room.localParticipant;
    if (me.sendText) return me.sendText(message, { topic: "lk.chat" });
    const data = new TextEncoder().encode(JSON.stringify({ id: crypto.randomUUID(), timestamp: Date.now(), message }));
    if (room.remoteParticipants) return me.publishData(data, { reliable: true, topic: legacyTopic });
    return me.publishData(data, LivekitClient.DataPacket_Kind.RELIABLE, { topic: legacyTopic }); // version 1
  },
  share: (on) => room.localParticipant.setScreenShareEnabled(on),
  startScreen: () => room.localParticipant.setScreenShareEnabled(true),
  resumeMicrophone: () => room.localParticipant.setMicrophoneEnabled(true),
  resumeCamera: () => room.localParticipant.setCameraEnabled(true),
  chat: () => lines,
  nameOf: (video) => owners.get(video)?.name,
};
