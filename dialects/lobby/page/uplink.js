// Sends the camera with its microphone, or the screen with its audio, on one peer connection.

import { applyBlur, isBlurred } from "./blur.js";
import { ABSENT, LIVE, MUTED } from "./signalling.js";

/** @typedef {Record<import("./types.js").Kind, MediaStreamTrack | undefined>} Tracks */

/** The camera's simulcast layers, highest first. */
const LAYERS = [
  { rid: "high", maxBitrate: 1_000_000 },
  { rid: "medium", scaleResolutionDownBy: 2, maxBitrate: 350_000 },
  { rid: "low", scaleResolutionDownBy: 4, maxBitrate: 120_000 },
];

/** Browsers send three layers only from this size. */
const CAMERA = { width: { ideal: 1280 }, height: { ideal: 720 }, frameRate: { max: 30 } };

const RETRY_DELAY = 2000; // ms

/** @param {MediaStreamTrack} [track] */
function stateOf(track) {
  if (!track) return ABSENT;
  return track.enabled && track.readyState === "live" ? LIVE : MUTED;
}

/** @param {MediaStreamTrack} track */
async function enlargeCamera(track) {
  const blurred = isBlurred(track);
  await track.applyConstraints(CAMERA).catch(() => {}); // then there are fewer layers
  await applyBlur(track, blurred);
}

export class Uplink {
  /** @type {RTCPeerConnection | undefined} */
  pc;
  /** The server's ID for pc. */
  peer = "";

  #signalling;
  #screen;
  #tracks;
  #onrefused;
  /** The track states that the server has; empty if they are unknown. */
  #declared = "";
  #work = Promise.resolve();

  /**
   * @param {import("./signalling.js").Signalling} signalling
   * @param {boolean} screen
   * @param {() => Tracks | undefined} tracks returns the tracks to send, or undefined while the user is not in the room
   * @param {(error: Error) => void} onrefused
   */
  constructor(signalling, screen, tracks, onrefused) {
    this.#signalling = signalling;
    this.#screen = screen;
    this.#tracks = tracks;
    this.#onrefused = onrefused;
  }

  /** Updates the connection and the publication to match the tracks. */
  sync() {
    this.#work = this.#work.then(async () => {
      const tracks = this.#tracks();
      if (!tracks) return;
      if (!this.pc && Object.values(tracks).some((track) => stateOf(track) === LIVE)) this.pc = this.#connect();
      const { pc } = this;
      await this.#apply(pc, tracks).catch((error) => pc === this.pc && this.#recover(error));
    });
    return this.#work;
  }

  /** Replaces the peer connection. */
  restart() {
    this.close();
    this.sync();
  }

  close() {
    this.pc?.close();
    this.pc = undefined;
    this.peer = this.#declared = "";
    this.#work = Promise.resolve(); // the operations of a closed connection never settle
  }

  #connect() {
    const pc = this.#signalling.createPeer(() => this.peer, () => this.restart()), streams = [new MediaStream()];
    pc.addTransceiver("audio", { direction: "sendonly", streams });
    pc.addTransceiver("video", { direction: "sendonly", streams, ...(!this.#screen && { sendEncodings: LAYERS }) });
    return pc;
  }

  /**
   * @param {RTCPeerConnection | undefined} pc
   * @param {Tracks} tracks
   */
  async #apply(pc, { audio, video }) {
    if (pc) await this.#attach(pc, [audio, video]);
    const states = { screen: this.#screen, audio: stateOf(audio), video: stateOf(video) }, declared = pc ? JSON.stringify(states) : "none";
    if (pc !== this.pc || declared === this.#declared) return;
    this.#declared = declared;
    if (!pc) return this.#signalling.post("unpublish", states);
    if (this.peer) return this.#signalling.request("tracks", states);
    const offer = await pc.createOffer(), { peer, sdp } = await this.#signalling.request("publish", { ...states, sdp: offer.sdp });
    if (pc !== this.pc) return;
    this.peer = peer;
    await pc.setLocalDescription(offer);
    await pc.setRemoteDescription({ type: "answer", sdp });
  }

  /**
   * @param {RTCPeerConnection} pc
   * @param {(MediaStreamTrack | undefined)[]} tracks in the order of the transceivers
   */
  async #attach(pc, tracks) {
    for (const [i, { sender }] of pc.getTransceivers().entries()) {
      const track = tracks[i] ?? null;
      if (sender.track === track) continue;
      const limited = this.#screen || track?.kind !== "video" || Object(track.getConstraints().height).max;
      if (track && !limited) await enlargeCamera(track);
      await sender.replaceTrack(track);
    }
  }

  /** @param {Error & {code?: string}} error */
  #recover(error) {
    this.#declared = "";
    if (["unreachable", "unavailable", "closed"].includes(error.code ?? "")) {
      setTimeout(() => this.sync(), RETRY_DELAY);
      return;
    }
    this.close();
    this.#onrefused(error);
  }
}
