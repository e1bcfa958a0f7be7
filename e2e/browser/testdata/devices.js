// Simulates all cameras, microphones and speakers of a laptop, because no browser can unplug its fake ones or make them busy.
// A camera sends one colour and a microphone one tone. The errors and the entry "default" are those of Windows and macOS.
(() => {
  const isChromium = !navigator.userAgent.includes("Firefox"), { mediaDevices } = navigator;
  const all = {
    face: { kind: "video", label: "Laptop camera", colour: "teal", plugged: true },
    paper: { kind: "video", label: "Document camera", colour: "red", plugged: true },
    headset: { kind: "audio", label: "Headset", pitch: 1500, plugged: false }, // the default while it is plugged in
    laptop: { kind: "audio", label: "Laptop microphone", pitch: 500, plugged: true },
  };
  const listPlugged = (kind) => Object.keys(all).filter((id) => all[id].plugged && all[id].kind === kind);
  const tracks = [], openFake = mediaDevices.getUserMedia.bind(mediaDevices);

  window.desk = {
    busy: new Set(),
    refusesAll: false,
    /** The IDs of the devices that the page has opened, and of the speakers on which it has played tones. */
    opened: [],
    played: [],
    plug(id, on) {
      all[id].plugged = on;
      for (const track of tracks.filter((t) => !on && t.getSettings().groupId === id && t.readyState === "live")) {
        track.stop();
        track.dispatchEvent(new Event("ended")); // Firefox does not deliver this one
      }
      mediaDevices.dispatchEvent(new Event("devicechange"));
    },
  };

  mediaDevices.enumerateDevices = async () => {
    const describe = (id) => ({ kind: all[id].kind + "input", deviceId: id, groupId: id, label: all[id].label });
    const microphones = listPlugged("audio").map(describe), [first] = microphones;
    if (first && isChromium) microphones.unshift({ ...first, deviceId: "default", label: "Default - " + first.label });
    const speakers = ["Loudspeakers", "Headphones"].map((label) => ({ kind: "audiooutput", deviceId: label.toLowerCase(), label }));
    return [...microphones, ...listPlugged("video").map(describe), ...speakers];
  };

  function findDevice(kind, exact) {
    const id = !exact || exact === "default" ? listPlugged(kind)[0] : exact;
    if (!all[id]?.plugged) throw new DOMException("", exact ? "OverconstrainedError" : "NotFoundError");
    if (window.desk.busy.has(id)) throw new DOMException("Device in use", "NotReadableError");
    return { id, isAlias: isChromium && kind === "audio" && id !== exact };
  }

  function captureColour(colour) {
    const canvas = Object.assign(document.createElement("canvas"), { width: 160, height: 120 }), g = canvas.getContext("2d");
    g.fillStyle = colour;
    setInterval(() => g.fillRect(0, 0, 160, 120), 200);
    return canvas.captureStream();
  }

  function captureTone(pitch) {
    if (!isChromium) return openFake({ audio: true }); // a tone from an AudioContext does not arrive from a headless Firefox
    const context = new AudioContext(), tone = new OscillatorNode(context, { frequency: pitch }), output = context.createMediaStreamDestination();
    tone.connect(new GainNode(context, { gain: 0.05 })).connect(output);
    tone.start();
    return output.stream;
  }

  async function openDevice({ id, isAlias }) {
    const { colour, pitch, label } = all[id], [track] = (colour ? captureColour(colour) : await captureTone(pitch)).getTracks();
    Object.defineProperty(track, "label", { value: isAlias ? "Default - " + label : label });
    track.getSettings = () => ({ deviceId: isAlias ? "default" : id, groupId: id });
    track.getConstraints = () => (colour ? { height: { max: 120 } } : {});
    tracks.push(track);
    window.desk.opened.push(id);
    return track;
  }

  const createRefusal = () => (isChromium ? new DOMException("Permission denied by system", "NotAllowedError") : new DOMException("", "NotFoundError"));

  mediaDevices.getUserMedia = async (wish) => {
    if (window.desk.refusesAll) throw createRefusal();
    return new MediaStream(await Promise.all(Object.keys(wish).map((kind) => findDevice(kind, wish[kind].deviceId?.exact)).map(openDevice)));
  };

  // Unless the system refuses the screen, the user closes the dialog.
  mediaDevices.getDisplayMedia = async () => {
    throw window.desk.refusesAll ? createRefusal() : new DOMException("Permission denied", "NotAllowedError");
  };

  const { play } = HTMLMediaElement.prototype, { connect } = AudioNode.prototype;
  HTMLMediaElement.prototype.setSinkId = async function (id) {
    if (window.desk.busy.has(id)) throw new DOMException("The operation could not be performed and was aborted", "AbortError");
    this.speaker = id;
  };
  HTMLMediaElement.prototype.play = function () {
    if (this instanceof HTMLAudioElement && !this.isConnected) window.desk.played.push(this.speaker || "default");
    return play.call(this);
  };
  AudioNode.prototype.connect = function (to) {
    if (to instanceof AudioDestinationNode) window.desk.played.push("default");
    return connect.call(this, to);
  };
})()
