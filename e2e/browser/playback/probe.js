// Gives any page the browser's own fake devices, and reports the counters of all its RTP streams.

if (navigator.mediaDevices) {
  // Echo cancellation would take the other participants' identical audio for an echo.
  const microphone = { echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 1 };

  /** @param {MediaStreamConstraints} wanted */
  const getUserMedia = (wanted = {}) =>
    MediaDevices.prototype.getUserMedia.call(navigator.mediaDevices, { audio: !!wanted.audio && microphone, video: !!wanted.video });
  /** @type {(wanted: MediaStreamConstraints, resolve: (stream: MediaStream) => void) => void} */
  const withCallback = (wanted, resolve) => void getUserMedia(wanted).then(resolve);
  navigator.mediaDevices.getUserMedia = getUserMedia;
  Object.assign(navigator, { getUserMedia: withCallback, webkitGetUserMedia: withCallback });

  /** @type {Set<RTCPeerConnection>} */
  const connections = new Set();
  // Older pages replace getStats with its former API.
  const { setRemoteDescription, getStats } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.setRemoteDescription = function (/** @type {unknown[]} */ ...args) {
    connections.add(this);
    return Reflect.apply(setRemoteDescription, this, args);
  };

  /** @type {(pc: RTCPeerConnection, number: number) => Promise<object[]>} */
  const readConnection = async (pc, number) => {
    if (pc.signalingState === "closed") return [];
    const entries = [...(await getStats.call(pc)).values()];
    return entries.filter((s) => ["inbound-rtp", "outbound-rtp", "local-candidate"].includes(s.type)).map((s) => ({ ...s, id: `${number}/${s.id}` }));
  };

  /** Returns a screen of text, in which one line changes five times a second. */
  const createScreen = () => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 1280, height: 720 });
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d", { alpha: false }));
    pen.font = "18px monospace";
    pen.fillStyle = "white";
    let top = 0;
    setInterval(() => {
      top = (top + 24) % canvas.height;
      pen.clearRect(0, top, canvas.width, 24);
      pen.fillText(`${crypto.randomUUID()} ${crypto.randomUUID()}`, 8, top + 18);
    }, 200);
    const stream = canvas.captureStream();
    stream.getVideoTracks()[0].contentHint = "detail";
    return stream;
  };

  Object(window).playbackProbe = {
    createScreen,
    readStats: async () => (await Promise.all([...connections].map(readConnection))).flat(),
    readSDP: () => [...connections].map((pc) => `local:\n${pc.localDescription?.sdp}remote:\n${pc.remoteDescription?.sdp}`).join("\n"),
  };
}
