// Replaces a page's devices with a tone and a colour, and reports the tones and colours that the page plays.
/* global probe */

const tones = [400, 660, 940, 1480, 1730]; // Hz; none is a harmonic of another
const [width, height] = [160, 90];

// The upper half of a frame has the page's colour. The lower half has one stripe that marks a screen, and the time.
const stripes = 10;
const tick = 250; // ms
const period = 2 ** (stripes - 1); // ticks

// Without a GPU, drawing would take most of the CPU time. The page stays transparent until a screenshot.
globalThis.requestAnimationFrame = (callback) => setTimeout(() => callback(performance.now()), 500);
globalThis.cancelAnimationFrame = (id) => clearTimeout(id);
const plain = new CSSStyleSheet();
plain.replaceSync("*, ::before, ::after { animation: none !important; transition: none !important; box-shadow: none !important; backdrop-filter: none !important }");
const transparent = new CSSStyleSheet();
transparent.replaceSync("html { opacity: 0 }");
addEventListener("DOMContentLoaded", () => document.adoptedStyleSheets.push(plain, transparent));

let context;
const audioContext = () => (context ??= new AudioContext({ latencyHint: 0.1, sampleRate: 16000 }));

/** @param {boolean} screen */
const createVideoTrack = (screen) => {
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const pen = canvas.getContext("2d");
  const draw = () => {
    pen.fillStyle = `rgb(${[1, 2, 4].map((bit) => ((probe.number + 1) & bit ? 255 : 0))})`;
    pen.fillRect(0, 0, width, height);
    const bits = (Math.floor(Date.now() / tick) % period) * 2 + Number(screen);
    for (let i = 0; i < stripes; i++) {
      pen.fillStyle = (bits >> i) & 1 ? "white" : "black";
      pen.fillRect((i * width) / stripes, height / 2, width / stripes, height / 2);
    }
  };
  draw();
  setInterval(draw, tick);
  return canvas.captureStream().getVideoTracks()[0];
};

const createAudioTrack = () => {
  const tone = new OscillatorNode(audioContext(), { frequency: tones[probe.number] });
  const volume = new GainNode(context, { gain: 0.2 });
  const tremolo = new OscillatorNode(context, { frequency: 4 }); // DTX would take a steady tone for noise
  const output = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
  tremolo.connect(new GainNode(context, { gain: 0.15 })).connect(volume.gain);
  tone.connect(volume).connect(output);
  tone.start();
  tremolo.start();
  return Object.assign(output.stream.getAudioTracks()[0], { applyConstraints: async () => {} }); // as a microphone, it accepts them
};

/** @param {MediaStreamConstraints} wanted */
const getUserMedia = async (wanted) =>
  new MediaStream([wanted.audio && createAudioTrack(), wanted.video && createVideoTrack(JSON.stringify(wanted).includes("chromeMediaSource"))].filter(Boolean));
navigator.mediaDevices.getUserMedia = getUserMedia;
navigator.mediaDevices.getDisplayMedia = async () => new MediaStream([createVideoTrack(true)]);
navigator.getUserMedia = navigator.webkitGetUserMedia = (wanted, resolve) => void getUserMedia(wanted).then(resolve);

/** @type {Map<MediaStreamTrack, AudioNode>} */
const sources = new Map();
let analyser;

/** Returns the numbers of the pages whose tones the media elements play. */
const findTones = () => {
  analyser ??= new AnalyserNode(audioContext(), { fftSize: 2048, smoothingTimeConstant: 0 });
  const audible = probe.all("audio, video").filter((e) => e.srcObject && !e.muted && !e.paused && e.volume > 0);
  const tracks = new Set(audible.flatMap((e) => e.srcObject.getAudioTracks()));
  for (const track of tracks.difference(sources)) {
    sources.set(track, context.createMediaStreamSource(new MediaStream([track])));
    sources.get(track).connect(analyser);
  }
  for (const track of new Set(sources.keys()).difference(tracks)) {
    sources.get(track).disconnect();
    sources.delete(track);
  }
  const levels = new Float32Array(analyser.frequencyBinCount);
  analyser.getFloatFrequencyData(levels);
  const level = (hertz) => levels[Math.round((hertz * analyser.fftSize) / context.sampleRate)];
  return [...tones.keys()].filter((i) => tracks.size > 0 && level(tones[i]) > -48);
};

const changes = new WeakMap(); // the latest change of each video element
const reader = new OffscreenCanvas(width, height).getContext("2d", { willReadFrequently: true });

/** @param {HTMLVideoElement} video */
const readTile = (video) => {
  reader.clearRect(0, 0, width, height);
  reader.drawImage(video, 0, 0, width, height);
  const pixel = (x, y) => [...reader.getImageData(x * width, y * height, 1, 1).data.slice(0, 3)];
  const toNumber = (values) => values.reduce((sum, value, i) => sum + (Number(value > 127) << i), 0);
  const bits = toNumber(Array.from({ length: stripes }, (_, i) => pixel((i + 0.5) / stripes, 0.75)[1]));
  const now = Math.floor(Date.now() / tick);
  const age = (now - (bits >> 1)) % period;
  const drawn = (now - age) * tick;
  if (changes.get(video)?.bits !== bits) changes.set(video, { bits, at: changes.has(video) ? Date.now() : drawn });
  const still = Date.now() - changes.get(video).at;
  return { number: toNumber(pixel(0.5, 0.25)) - 1, screen: (bits & 1) === 1, drawn, still, name: probe.adapter.nameOf(video) };
};

Object.assign(probe, {
  findTones,
  hide: () => transparent.replaceSync("html { opacity: 0 }"),
  reveal: () => transparent.replaceSync(""),

  /** @param {boolean} withChat */
  async observe(withChat) {
    await probe.adapter.refresh?.();
    const videos = probe.all("video").filter((v) => v.videoWidth > 0 && v.checkVisibility({ visibilityProperty: true }));
    return {
      tones: findTones(),
      tiles: videos.map(readTile).filter((t) => t.number in tones),
      chat: withChat ? await probe.adapter.chat() : [],
      dialog: probe.adapter.dialog?.(),
    };
  },

  /** @param {string} selector */
  all: (selector) => [...document.querySelectorAll(selector)],

  /** Waits for an element, or until a function returns a true value. @param {string | (() => unknown)} wanted */
  async until(wanted) {
    for (;;) {
      const found = typeof wanted === "string" ? document.querySelector(wanted) : wanted();
      if (found) return found;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  },

  /** @param {string} selector */
  click: async (selector) => (await probe.until(selector + ":not([disabled])")).click(),

  /** Returns a point at which the mouse reaches an element, if any. @param {Element} element */
  findPoint(element) {
    probe.adapter.uncover?.();
    const { x, y, width, height } = element.getBoundingClientRect();
    return [x + width / 2, x + 10].map((at) => [at, y + height / 2]).find(([at, top]) => element.contains(document.elementFromPoint(at, top)));
  },

  /** Returns the point of an element that has stopped moving, if any. @param {Element} element */
  async findStablePoint(element) {
    const before = probe.findPoint(element);
    await new Promise((resolve) => setTimeout(resolve, 500));
    const point = probe.findPoint(element);
    return String(point) === String(before) ? point : undefined;
  },

  /** Fills in a field, and returns it. @param {string} selector @param {string} text */
  async type(selector, text) {
    const field = await probe.until(selector);
    Reflect.set(Object.getPrototypeOf(field), "value", text, field); // React intercepts the element's own setter
    field.dispatchEvent(new Event("input", { bubbles: true }));
    field.dispatchEvent(new Event("change", { bubbles: true }));
    return field;
  },

  /** Turns the microphone off for three seconds, as the notice of a mute says. */
  async pauseMicrophone() {
    await probe.adapter.clickMicrophone();
    await new Promise((resolve) => setTimeout(resolve, 3000));
    await probe.adapter.clickMicrophone();
  },

  /** @param {string} src */
  loadScript: (src) =>
    new Promise((onload, onerror) => document.head.append(Object.assign(document.createElement("script"), { src, onload, onerror }))),

  /** Connects the page's WebSockets to a path of its origin, instead of its configured server. @param {string} path */
  redirectWebSockets(path) {
    globalThis.WebSocket = class extends WebSocket {
      constructor(_, protocols) {
        super(`ws://${location.host}${path}`, protocols);
      }
    };
  },
});
