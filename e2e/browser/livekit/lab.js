// The clients of lab_test.go: livekit-client with devices that fill their bit rates, or with a
// record of what it gets.
(() => {
  const { Room, RoomEvent, Track, VideoPreset } = window.LivekitClient;
  const room = new Room({ adaptiveStream: false, dynacast: false });
  const samples = [], ages = [];

  // detour makes a port of loopback the only way for media.
  function detour(port) {
    const pc = RTCPeerConnection.prototype, { addIceCandidate, setRemoteDescription } = pc;
    const bare = ({ type, sdp }) => ({ type, sdp: sdp.replace(/^a=(candidate|end-of-candidates).*\r\n/gm, "") });
    Object.defineProperty(pc, "onicecandidate", { set() {} });
    pc.addIceCandidate = async () => {};
    pc.setRemoteDescription = async function (description) {
      await setRemoteDescription.call(this, bare(description));
      await addIceCandidate.call(this, { candidate: `candidate:1 1 udp 1 127.0.0.1 ${port} typ host`, sdpMLineIndex: 0 });
    };
    for (const name of ["createOffer", "createAnswer"]) {
      const create = pc[name];
      pc[name] = async function (options) { return bare(await create.call(this, options)); };
    }
  }

  // picture is coloured squares, a few of which change with each frame.
  function picture(width, fps) {
    const canvas = Object.assign(document.createElement("canvas"), { width, height: width * 9 / 16 }), g = canvas.getContext("2d");
    setInterval(() => {
      for (let i = 0; i < width / 16; i++) {
        g.fillStyle = `hsl(${Math.random() * 360} 40% ${30 + Math.random() * 40}%)`;
        g.fillRect(Math.random() * width, Math.random() * canvas.height, 24, 24);
      }
    }, 1000 / fps);
    return canvas.captureStream().getVideoTracks()[0];
  }

  function slides(seconds) {
    window.playbackProbe.setSlidePeriod(1000 * seconds);
    return window.playbackProbe.createSlides().getVideoTracks()[0];
  }

  // A clock tone takes the next of its pitches every stepMillis, so that a listener can tell when it was sent. Each pitch is a bin of the FFT.
  const clock = { stepMillis: 250, steps: 16, firstBin: 8, fftSize: 2048, sampleRate: 48000 };

  function tone(isClock) {
    const audio = new AudioContext(), out = new MediaStreamAudioDestinationNode(audio, { channelCount: 1 });
    const saw = new OscillatorNode(audio, { type: "sawtooth", frequency: 180 });
    saw.connect(new GainNode(audio, { gain: 0.3 })).connect(out);
    saw.start();
    if (isClock) {
      setInterval(() => {
        const step = Math.floor(Date.now() / clock.stepMillis) % clock.steps;
        saw.frequency.value = (clock.firstBin + step) * clock.sampleRate / clock.fftSize;
      }, 10);
    }
    return out.stream.getAudioTracks()[0];
  }

  // measureAges records the seconds from each step of a clock tone until it is played.
  function measureAges(track) {
    const { stepMillis, steps, firstBin, fftSize, sampleRate } = clock;
    const audio = new AudioContext({ sampleRate }), analyser = new AnalyserNode(audio, { fftSize, smoothingTimeConstant: 0 });
    audio.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    const levels = new Float32Array(firstBin + steps);
    let last = NaN;
    setInterval(() => {
      analyser.getFloatFrequencyData(levels);
      const step = levels.indexOf(Math.max(...levels)) - firstBin, middle = Date.now() - 500 * fftSize / sampleRate;
      if (step < 0) return;
      if (step === (last + 1) % steps) ages.push((middle - step * stepMillis) % (steps * stepMillis) / 1000);
      last = step;
    }, 10);
  }

  async function sample(tracks) {
    const sum = { frames: 0, width: 0, freezes: 0, keys: 0, sound: 0, concealed: 0, cameraBytes: 0, delay: 0, played: 0 };
    for (const track of tracks) {
      for (const s of (await track.receiver.getStats()).values()) {
        if (s.type !== "inbound-rtp") continue;
        sum.frames += s.framesDecoded ?? 0;
        sum.width += s.frameWidth ?? 0;
        sum.freezes += s.freezeCount ?? 0;
        sum.keys += s.keyFramesDecoded ?? 0;
        sum.sound += s.totalSamplesReceived ?? 0;
        sum.concealed += s.concealedSamples ?? 0;
        if (track.source === Track.Source.Camera) sum.cameraBytes += s.bytesReceived;
        if (s.kind !== "audio") continue;
        sum.delay += s.jitterBufferDelay;
        sum.played += s.jitterBufferEmittedCount;
      }
    }
    samples.push({ ...sum, at: performance.now() / 1000 });
  }

  window.lab = {
    async publish(url, token, { Width, FPS, Bitrate, Simulcast, Screen, Temporal, Slides, Port, Clock }) {
      if (Port) detour(Port);
      await room.connect(url, token, { autoSubscribe: false });
      const me = room.localParticipant, encoding = { maxBitrate: Bitrate, maxFramerate: FPS };
      await me.publishTrack(tone(Clock), { source: Track.Source.Microphone, dtx: false, forceStereo: false, audioPreset: { maxBitrate: 32000 } });
      const { track } = await me.publishTrack(Slides ? slides(Slides) : picture(Width, FPS), {
        source: Screen ? Track.Source.ScreenShare : Track.Source.Camera, degradationPreference: "maintain-resolution",
        simulcast: Simulcast, videoEncoding: encoding, screenShareEncoding: encoding,
        videoSimulcastLayers: Width < 960 ? undefined : [4, 2].map((n) => new VideoPreset(Width / n, Width / n * 9 / 16, Math.round(Bitrate / n ** 1.5), FPS)),
      });
      if (!Temporal) return;
      const parameters = track.sender.getParameters();
      parameters.encodings[0].scalabilityMode = "L1T3";
      await track.sender.setParameters(parameters);
    },
    async watch(url, token, port) {
      detour(port);
      const tracks = new Set();
      room.on(RoomEvent.TrackSubscribed, (track) => tracks.add(track) && track.attach());
      room.on(RoomEvent.TrackUnsubscribed, (track) => tracks.delete(track));
      await room.connect(url, token);
      setInterval(() => sample(tracks), 250);
    },
    take: () => samples.splice(0),
    measureAges() {
      const [speaker] = room.remoteParticipants.values();
      measureAges(speaker.getTrackPublication(Track.Source.Microphone).track.mediaStreamTrack);
    },
    takeAges: () => ages.splice(0),
  };
})()
