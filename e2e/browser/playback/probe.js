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

  let slidePeriod = 5000; // SlidePeriod in frames.go
  const markBits = 16;

  /**
   * Draws a page of dense text, or scrolls it by some lines. A bar at the top holds the low byte of the slide's number, and its complement.
   * @type {(pen: CanvasRenderingContext2D, number: number, lines: number) => void}
   */
  const drawSlide = (pen, number, lines) => {
    const { width, height } = pen.canvas;
    const createWord = () => Math.random().toString(36).slice(2, 4 + 8 * Math.random());
    const start = lines ? height - 20 * lines : 20;
    if (lines) pen.drawImage(pen.canvas, 0, -20 * lines);
    pen.fillStyle = "white";
    pen.fillRect(0, 0, width, 20);
    pen.fillRect(0, start, width, height);
    pen.fillStyle = "black";
    pen.font = "14px sans-serif";
    for (let top = start + 16; top < height; top += 20) pen.fillText(Array.from({ length: 18 }, createWord).join(" "), 8, top);
    const mark = (number & 255) | (~number << 8);
    for (let bit = 0; bit < markBits; bit++) {
      if ((mark >> bit) & 1) pen.fillRect((bit * width) / markBits, 0, width / markBits, 16);
    }
  };

  /**
   * Returns a screen with a new slide in each slidePeriod; by default, it has 5 fps and about 520 kbit/s.
   * With lines, each slide scrolls the previous one, for 3 s in every 15.
   */
  const createSlides = (lines = 0) => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 1280, height: 720 });
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d", { alpha: false }));
    const created = Date.now();
    let shown = 0;
    setInterval(() => {
      const number = Math.floor(Date.now() / slidePeriod);
      const rests = lines > 0 && (Date.now() - created + 13_000) % 15_000 >= 3000;
      if (!shown) drawSlide(pen, number, 0);
      else if (number !== shown && !rests) drawSlide(pen, number, lines);
      shown = number;
      pen.fillRect(0, canvas.height - 1, 1, 1); // a canvas is captured only after drawing
    }, Math.min(slidePeriod, 200));
    const stream = canvas.captureStream();
    stream.getVideoTracks()[0].contentHint = "detail";
    return stream;
  };

  /** @param {VideoFrame} frame */
  const readMarkRow = async (frame) => {
    const rect = { x: 0, y: 2, width: frame.displayWidth, height: 2 };
    const luma = new Uint8Array(frame.allocationSize({ rect }));
    await frame.copyTo(luma, { rect });
    return luma.subarray(0, rect.width);
  };

  /**
   * Returns the time at which the sender first showed a frame's slide, or 0 for other video.
   * @param {ArrayLike<number>} luma one row of the mark
   */
  const readSlideTime = (luma) => {
    let mark = 0;
    for (let bit = 0; bit < markBits; bit++) {
      if (luma[Math.floor(((bit + 0.5) * luma.length) / markBits)] < 128) mark |= 1 << bit;
    }
    if (mark >> 8 !== (~mark & 255)) return 0;
    const current = Math.floor(Date.now() / slidePeriod);
    return (current - ((current - mark) & 255)) * slidePeriod;
  };

  /** @type {{track: string, at: number, slide: number}[]} */
  const decoded = [];
  /** @type {WeakSet<MediaStreamTrack>} */
  const watched = new WeakSet();

  /**
   * Records the frames that a video element shows, because Firefox has no MediaStreamTrackProcessor.
   * @param {MediaStreamTrack} track
   */
  const watchInElement = async (track) => {
    const video = Object.assign(document.createElement("video"), { srcObject: new MediaStream([track]), muted: true, autoplay: true });
    video.style.cssText = "position: fixed; top: 0; width: 16px";
    document.body.append(video);
    const pen = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d", { willReadFrequently: true }));
    const { width } = pen.canvas;
    const readRow = () => {
      pen.drawImage(video, 0, 2, video.videoWidth, 1, 0, 0, width, 1);
      return pen.getImageData(0, 0, width, 1).data.filter((_, i) => i % 4 === 1);
    };
    while (track.readyState === "live") {
      await new Promise((resolve) => video.requestVideoFrameCallback(resolve));
      const isScreen = video.videoWidth > 640; // CameraWidth in setup.go; reading a row converts the whole frame
      decoded.push({ track: track.id, at: Date.now(), slide: isScreen ? readSlideTime(readRow()) : 0 });
    }
  };

  /** @param {MediaStreamTrack} track */
  const watchTrack = async (track) => {
    watched.add(track);
    const Processor = Object(window).MediaStreamTrackProcessor;
    if (!Processor) return watchInElement(track);
    for await (const frame of new Processor({ track }).readable) {
      const entry = { track: track.id, at: Date.now(), slide: readSlideTime(await readMarkRow(frame)) };
      decoded.push(entry);
      frame.close();
    }
  };

  /** Returns the frames that were decoded since the previous call, and starts to watch new tracks. */
  const readFrames = () => {
    for (const { track } of [...connections].flatMap((pc) => pc.getReceivers())) {
      const isLiveVideo = track.kind === "video" && track.readyState === "live";
      if (isLiveVideo && !watched.has(track)) void watchTrack(track);
    }
    return decoded.splice(0);
  };

  Object(window).playbackProbe = {
    createScreen,
    createSlides,
    readFrames,
    setSlidePeriod: (/** @type {number} */ millis) => (slidePeriod = millis),
    readStats: async () => (await Promise.all([...connections].map(readConnection))).flat(),
    readSDP: () => [...connections].map((pc) => `local:\n${pc.localDescription?.sdp}remote:\n${pc.remoteDescription?.sdp}`).join("\n"),
  };
}
