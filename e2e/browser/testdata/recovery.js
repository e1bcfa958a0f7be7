// The devices and the measurements of TestRecovery. It works in any page, because it wraps the browser's API.
(() => {
  const RATE = 16000, CHUNK = 10, WORD = 500; // Hz, ms, ms; see recovery_words_test.go
  /** @type {Set<RTCPeerConnection>} */
  const connections = new Set();
  /** @type {Map<number, number>} the milliseconds that were spoken of each word */
  const spoken = new Map();
  /** @type {WeakMap<RTCPeerConnection, RTCStatsReport>} */
  const reports = new WeakMap();
  /** @type {object[]} */
  const samples = [];
  let stalled = false;

  /** Speaks a tone whose pitch encodes the time. As with a real device, the timestamps stand still during a stall. */
  function createMicrophone() {
    const { MediaStreamTrackGenerator, AudioData } = Object(window);
    const track = new MediaStreamTrackGenerator({ kind: "audio" }), writer = track.writable.getWriter();
    const length = RATE * CHUNK / 1000;
    let next = 0, phase = 0;
    const timer = setInterval(() => {
      const now = Math.floor(Date.now() / CHUNK) * CHUNK;
      if (stalled || now - next > 2000) next = now;
      for (; next < now; next += CHUNK) {
        const word = Math.floor(next / WORD), step = 2 * Math.PI * (400 + word % 64 * 40) / RATE, data = new Float32Array(length);
        for (let i = 0; i < length; i++) data[i] = 0.3 * Math.sin(phase += step);
        const timestamp = Math.round((next - performance.timeOrigin) * 1000);
        writer.write(new AudioData({ format: "f32", sampleRate: RATE, numberOfChannels: 1, numberOfFrames: length, timestamp, data }))
          .catch(() => clearInterval(timer));
        spoken.set(word, (spoken.get(word) ?? 0) + CHUNK);
      }
    }, 4 * CHUNK);
    return track;
  }

  const getCheapDevices = navigator.mediaDevices.getUserMedia;
  navigator.mediaDevices.getUserMedia = async ({ audio, video } = {}) => {
    const stream = await getCheapDevices({ video });
    if (audio) stream.addTrack(createMicrophone());
    return stream;
  };

  const { setRemoteDescription } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.setRemoteDescription = function (/** @type {RTCSessionDescriptionInit} */ { type, sdp }) {
    connections.add(this);
    const cheaper = sdp?.replaceAll("useinbandfec=1", "useinbandfec=0;maxplaybackrate=8000;maxaveragebitrate=80000");
    return Reflect.apply(setRemoteDescription, this, [{ type, sdp: cheaper }]);
  };

  /** @param {RTCStatsReport} report */
  function findTransport(report) {
    const pair = report.get([...report.values()].find((s) => s.type === "transport")?.selectedCandidatePairId);
    const local = report.get(pair?.localCandidateId);
    return local?.relayProtocol ? "turn" : local?.protocol ?? "none";
  }

  async function takeSample() {
    const sample = { audio: false, video: false, delay: 0, packets: 0, emitted: 0 }, transports = new Set();
    for (const pc of connections) {
      const report = pc.signalingState !== "closed" && await pc.getStats().catch(() => undefined);
      if (!report) continue;
      transports.add(findTransport(report));
      for (const s of report.values()) {
        if (s.type !== "inbound-rtp") continue;
        const growth = (/** @type {string} */ name) => (s[name] ?? 0) - (reports.get(pc)?.get(s.id)?.[name] ?? 0);
        sample.video ||= growth("framesDecoded") > 0;
        if (s.kind !== "audio") continue;
        sample.audio ||= growth("packetsReceived") > 0 && growth("totalAudioEnergy") > 1e-4;
        sample.delay += growth("jitterBufferDelay");
        sample.packets += growth("packetsReceived");
        sample.emitted += growth("jitterBufferEmittedCount");
      }
      reports.set(pc, report);
    }
    samples.push({ ...sample, at: Date.now() / 1000, transport: [...transports].sort().join("+") });
  }
  setInterval(takeSample, 250);

  Object(window).recovery = {
    takeSamples: () => samples.splice(0),
    listWords: () => [...spoken].filter(([, time]) => time >= WORD).map(([word]) => word),
    stall: (/** @type {boolean} */ on) => { stalled = on; },
  };
})();
