// The clients of scalable_test.go: a publisher of two layers, 320 and 640 pixels wide, and a viewer that selects them.
(() => {
  const { Room, RoomEvent, Track, VideoPreset } = window.LivekitClient;
  const room = new Room({ adaptiveStream: false, dynacast: false });

  window.scalable = {
    async publish(url, token, videoCodec, mode) {
      const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 }), g = canvas.getContext("2d");
      setInterval(() => {
        for (let i = 0; i < 20; i++) {
          g.fillStyle = `hsl(${Math.random() * 360} 40% 50%)`;
          g.fillRect(Math.random() * 640, Math.random() * 360, 24, 24);
        }
      }, 100);
      await room.connect(url, token);
      const pc = RTCPeerConnection.prototype, { addTransceiver } = pc, names = [`video/${videoCodec}`, "video/rtx"];
      pc.addTransceiver = function (...all) { // leave the server no other codec to choose
        const t = addTransceiver.apply(this, all);
        t.setCodecPreferences(RTCRtpReceiver.getCapabilities("video").codecs.filter((c) => names.includes(c.mimeType.toLowerCase())));
        return t;
      };
      const simulcast = mode === "simulcast";
      if (simulcast) Object.defineProperty(room.engine, "serverVersion", { value: "2.0.0" }); // else VP9 and AV1 use SVC
      const { track } = await room.localParticipant.publishTrack(canvas.captureStream().getVideoTracks()[0], {
        source: Track.Source.Camera, degradationPreference: "maintain-resolution", videoCodec, backupCodec: false, simulcast,
        scalabilityMode: simulcast ? "L1T2" : mode, videoEncoding: { maxBitrate: 500000, maxFramerate: 10 },
        videoSimulcastLayers: [new VideoPreset(320, 180, 100000, 10)],
      });
      setInterval(async () => { // for the viewer's error message
        const sent = [...(await track.sender.getStats()).values()].filter((s) => s.type === "outbound-rtp")
          .map((s) => [s.rid, s.scalabilityMode, s.frameWidth, s.framesEncoded, s.targetBitrate, s.encoderImplementation].join(" "));
        await room.localParticipant.publishData(new TextEncoder().encode(sent.join("; ")), { reliable: true });
      }, 1000);
      return "";
    },
    async watch(url, token, codec) {
      const subscribed = new Promise((resolve) => room.on(RoomEvent.TrackSubscribed, (_, publication) => resolve(publication)));
      await room.connect(url, token);
      const publication = await subscribed;
      publication.track.attach();
      const stats = async () => {
        const all = await publication.track.receiver.getStats(), s = [...all.values()].find((x) => x.type === "inbound-rtp") ?? {};
        return { width: s.frameWidth, frames: s.framesDecoded, plis: s.pliCount, lost: s.packetsLost, received: s.framesReceived, mime: all.get(s.codecId)?.mimeType };
      };
      const seen = [];
      let sent;
      room.on(RoomEvent.DataReceived, (data) => { sent = new TextDecoder().decode(data); });
      for (const width of [640, 320, 640]) {
        publication.setVideoDimensions({ width, height: width * 9 / 16 });
        for (let since, end = Date.now() + 10000; ;) {
          await new Promise((resolve) => setTimeout(resolve, 100));
          const s = await stats();
          since = s.width === width ? since ?? s : undefined;
          if (since && s.frames >= since.frames + 10 && seen.push(s)) break;
          if (Date.now() > end) throw new Error(`no frames of width ${width}: ${JSON.stringify([...seen, s])}; sent: ${sent}; layers: ${publication.trackInfo.layers.map((l) => l.width)}`);
        }
      }
      const last = seen.at(-1);
      if (last.plis > seen[0].plis || last.lost || last.mime.toLowerCase() !== `video/${codec}`) throw new Error(JSON.stringify(seen));
      return JSON.stringify(seen);
    },
  };
})()
