// The clients of browser_test.go, on livekit-client.
const { Room, RoomEvent, Track, DisconnectReason } = window.LivekitClient;
const all = new Map();

const canvas = Object.assign(document.createElement("canvas"), { width: 64, height: 48 });
setInterval(() => {
  const g = canvas.getContext("2d");
  g.fillStyle = `hsl(${Math.random() * 360} 50% 50%)`;
  g.fillRect(0, 0, canvas.width, canvas.height);
}, 200);
const audio = new AudioContext();
const tone = new MediaStreamAudioDestinationNode(audio, { channelCount: 1 });
const oscillator = new OscillatorNode(audio);
oscillator.connect(tone);
oscillator.start();

const listParticipants = (room) => [room.localParticipant, ...room.remoteParticipants.values()];
const listTracks = (room) => listParticipants(room).flatMap((p) => [...p.trackPublications.values()]);

function publish(me, name) {
  const source = name.split("-")[1].replace("sound", Track.Source.Unknown);
  const stream = source === "camera" || source === "screen_share" ? canvas.captureStream() : tone.stream.clone();
  return me.publishTrack(stream.getTracks()[0], { name, source, simulcast: false, dtx: false });
}

/** Returns a participant in the JSON form of Go's ParticipantInfo. */
function describe(p) {
  const permission = Object.entries(p.permissions ?? {}).map(([key, value]) => [key.replace(/[A-Z]/g, "_$&"), value]);
  const tracks = [...p.trackPublications.values()].map((t) => (
    { sid: t.trackSid, name: t.trackName, type: Track.kindToProto(t.kind), source: Track.sourceToProto(t.source), muted: t.isMuted }
  ));
  return { sid: p.sid, name: p.name, metadata: p.metadata, attributes: p.attributes, permission: Object.fromEntries(permission), tracks };
}

const progress = new WeakMap();

/** Reports whether media of a remote track has arrived in the last second. */
async function isArriving(pub) {
  const receiver = pub.track?.receiver;
  if (!receiver) return false;
  const stats = [...(await receiver.getStats()).values()].find((s) => s.type === "inbound-rtp");
  const count = stats?.framesReceived ?? stats?.bytesReceived ?? 0;
  if (count !== (progress.get(receiver)?.count ?? 0)) progress.set(receiver, { count, at: performance.now() });
  return performance.now() - progress.get(receiver)?.at < 1000;
}

window.clients = {
  async join(id, url, token, step) {
    const room = new Room({ singlePeerConnection: step.Single, webAudioMix: { audioContext: audio } });
    const events = { data: [], reconnects: 0, ended: "" };
    all.set(id, { room, events });
    room.on(RoomEvent.Reconnected, () => events.reconnects++);
    room.on(RoomEvent.Disconnected, (reason) => { events.ended = String(DisconnectReason[reason]); });
    room.on(RoomEvent.DataReceived, (payload, from) => events.data.push(`${new TextDecoder().decode(payload)} from ${from?.name}`));
    await room.connect(url, token, { autoSubscribe: !step.Manual });
  },

  async play(id, step) {
    const { room } = all.get(id);
    const me = room.localParticipant;
    const pub = listTracks(room).find((t) => t.trackName === step.Track);
    const result = {
      publish: () => publish(me, step.Track),
      unpublish: () => me.unpublishTrack(pub.track),
      mute: () => (pub.isMuted ? pub.unmute() : pub.mute()),
      subscribe: () => pub.setSubscribed(step.On),
      enable: () => pub.setEnabled(step.On),
      allow: () => me.setTrackSubscriptionPermissions(step.On, [{ participantIdentity: step.To, allowAll: true }]),
      name: () => me.setName(step.Who + step.Text),
      metadata: () => me.setMetadata(step.Text),
      attribute: () => me.setAttributes({ own: step.Text, shared: "" }),
      data: () => me.publishData(new TextEncoder().encode(step.Text), { reliable: true, destinationIdentities: step.To ? [step.To] : [] }),
    }[step.Do]();
    if (step.Do === "publish") await result;
    result?.catch(console.info); // the call may be refused, or wait for the end of a cut
  },

  async report(id) {
    const { room, events } = all.get(id);
    const tracks = listTracks(room);
    const arriving = await Promise.all(tracks.map(isArriving));
    const receives = tracks.filter((_, i) => arriving[i]).map((t) => t.trackName);
    return { ...events, receives, metadata: room.metadata, participants: listParticipants(room).map(describe) };
  },

  async close(id) {
    await all.get(id).room.disconnect();
  },
};
