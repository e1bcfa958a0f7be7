// Receives all media of the room on one peer connection, on which the server offers.

const RETRY_DELAY = 2000; // ms

/**
 * Returns the ID of the stream that each sending m-line carries, by mid.
 * @param {string} sdp
 */
function streamsByMid(sdp) {
  const sending = sdp.split(/^m=/m).filter((section) => /^a=send(only|recv)/m.test(section));
  return new Map(sending.map((section) => [/^a=mid:(\S+)/m.exec(section)?.[1], /^a=msid:(\S+)/m.exec(section)?.[1]]));
}

export class Downlink {
  /** @type {RTCPeerConnection | undefined} */
  pc;
  /** The server's ID for pc. */
  peer = "";
  /** @type {Map<string, RTCRtpReceiver[]>} by the ID of their stream */
  receivers = new Map();
  /** @type {Set<string>} the streams whose video may be on at the server */
  visible = new Set();

  #signalling;
  #onchange;
  #retry = 0;

  /**
   * @param {import("./signalling.js").Signalling} signalling
   * @param {() => void} onchange called when the receivers have changed
   */
  constructor(signalling, onchange) {
    this.#signalling = signalling;
    this.#onchange = onchange;
  }

  /** @param {{peer: string, sdp: string}} offer the server sends the next one for this peer only after the answer */
  async answer({ peer, sdp }) {
    if (peer !== this.peer) this.close();
    this.peer = peer;
    const pc = this.pc ??= this.#signalling.createPeer(() => peer, () => this.restartSoon());
    try {
      await pc.setRemoteDescription({ type: "offer", sdp });
      await pc.setLocalDescription();
      const streams = streamsByMid(sdp);
      this.receivers = new Map();
      for (const { mid, receiver } of pc.getTransceivers()) {
        const id = streams.get(mid ?? "");
        if (id) this.receivers.set(id, [...this.receivers.get(id) ?? [], receiver]);
      }
      this.#onchange();
      await this.#signalling.request("answer", { peer, sdp: pc.localDescription?.sdp });
    } catch {
      if (pc === this.pc) this.restartSoon();
    }
  }

  /** Requests a new peer connection. The delay limits the rate of a failure that repeats. */
  restartSoon() {
    clearTimeout(this.#retry);
    this.#retry = window.setTimeout(() => this.#signalling.post("resetDownlink"), RETRY_DELAY);
  }

  close() {
    clearTimeout(this.#retry);
    this.pc?.close();
    this.pc = undefined;
    this.receivers = new Map();
  }

  /**
   * Selects the video of a stream. It is off by default, and a request for each hidden tile would exceed the rate limit.
   * @param {string} stream
   * @param {boolean} on
   * @param {number} layer
   */
  watch(stream, on, layer) {
    if (on) this.visible.add(stream);
    else if (!this.visible.delete(stream)) return;
    this.#signalling.request("watch", { stream, on, layer }).catch((error) => {
      if (error.code === "unreachable") this.visible.add(stream); // the gallery repeats the request after the reconnection
    });
  }
}
