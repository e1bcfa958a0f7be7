// The meeting view's WebSocket, and the types of its messages. See ../meeting/README.md.

import { formatNotice, loadServerTexts } from "../../internal/assets/page/catalog.js";
import { watchHeartbeat } from "./heartbeat.js";
import { text } from "./texts.js";
import { Socket, Trouble, socketURL } from "./wire.js";

export const ABSENT = 0, LIVE = 1, MUTED = 2, FORCE_MUTED = 3; // the states of a track

/**
 * @typedef {{id: string, name: string, moderator: boolean, listener: boolean, talking: boolean, quality: number, hand?: string,
 *   group?: string, nearBan?: boolean, noControls?: boolean, guest?: boolean, gone?: boolean, owner?: boolean, capped?: boolean,
 *   remote?: boolean, away?: boolean, standing?: Standing, noPrivateChat?: boolean, noNotices?: boolean, noScreen?: boolean,
 *   muteInferred?: boolean, person?: string}} Member
 * @typedef {{kind: "account" | "invited" | "guest", as?: string, invited?: boolean}} Standing
 * @typedef {Member & {can: Record<string, boolean>, consent?: "yes" | "no"}} Self
 * @typedef {{id: string, owner: string, screen: boolean, audio: number, video: number, gone?: boolean, private?: boolean}} Stream
 * @typedef {{id: string, from: string, to?: string, name: string, text: string, at: string, earlier?: boolean, person?: string,
 *   toName?: string}} ChatMessage
 * @typedef {{off: boolean, kept: number, hidesEarlier: boolean, shared: boolean, sparesModerators?: boolean}} ChatRules
 * @typedef {{id: string, title: string, locked: boolean, waitingRoom: boolean, hands: boolean, recording: boolean, consent: string,
 *   ends?: string, groups: {id: string, name: string, open: boolean}[], group?: string, groupsEnd?: string, chat?: ChatRules,
 *   microphones?: {own: boolean, allowed: string[]}, screensLimited?: boolean, waits?: string, meeting?: string,
 *   captions?: import("./captions.js").CaptionState, live?: Live}} Room
 * @typedef {{id: string, included: boolean, agreed: boolean, asks: boolean, watch: boolean, others: boolean, remote: boolean}} Live
 * @typedef {{resumed: boolean, restarted?: boolean, ice: RTCIceServer[], recorder: boolean, self: Self, room: Room, members: Member[], elsewhere: Member[],
 *   knocking: Member[], streams: Stream[], chat: ChatMessage[], cleared?: {group?: string, before: string}[]}} Snapshot
 */

const PING_INTERVAL = 10000; // ms
const TIMEOUT = 20000; // ms without a result, after which the connection counts as lost

const serverTexts = loadServerTexts(); // while the user fills in the form

const lost = () => new Trouble("unreachable", text("server.lost"));

/** @param {{message: string, reason?: import("../../internal/assets/page/catalog.js").Notice}} result */
function describeRefusal({ message, reason }) {
  const clause = formatNotice(reason);
  return clause ? `${clause[0].toUpperCase()}${clause.slice(1)}.` : text("refused.other", { reason: message });
}

export class Signalling {
  /** @type {(type: string, data: any) => void} */
  onmessage = () => {};
  /** @type {(byServer: boolean) => void} not called after close() */
  onlost = () => {};
  /** @type {RTCIceServer[]} */
  iceServers = [];

  #frames;
  /** @type {Socket | undefined} */
  #socket;
  #lastID = 0;
  #pings = 0;
  #deadline = 0;
  #stopWatching = () => {};
  /** @type {Map<number, {settle: (error?: Error) => void, reply?: unknown}>} */
  #pending = new Map();

  /** @param {import("./wire.js").Frames} frames */
  constructor(frames) { this.#frames = frames; }

  async open() {
    await serverTexts;
    // Only a node of the previous release reads polls.
    const socket = this.#socket = /** @type {Socket} */ (await Socket.open(socketURL("lobby/meeting?polls&heartbeat&ownroom&live"), [], this.#frames));
    Object.assign(socket, {
      onmessage: (/** @type {{type: string, data: any}} */ m) => this.#receive(m.type, m.data),
      onclose: (/** @type {CloseEvent} */ e) => this.abandon(e.code !== 1006),
    });
    this.#pings = window.setInterval(async () => { this.iceServers = (await this.post("ping"))?.ice ?? this.iceServers; }, PING_INTERVAL);
    this.#stopWatching = watchHeartbeat(socket.ws, () => this.abandon());
  }

  /**
   * Sends a request, and resolves with its reply if it has one. A refusal is a Trouble with the server's code.
   * @param {string} type
   * @param {object} [fields]
   * @returns {Promise<any>}
   */
  request(type, fields) {
    return new Promise((resolve, reject) => {
      if (!this.#socket) throw lost();
      const id = ++this.#lastID;
      this.#pending.set(id, {
        settle: (error) => {
          if (error) reject(error);
          else resolve(this.#pending.get(id)?.reply);
          this.#pending.delete(id);
          this.#renewDeadline();
        },
      });
      if (this.#pending.size === 1) this.#renewDeadline();
      this.#socket.send({ type, id, ...fields });
    });
  }

  /** The server handles requests in order, so only the oldest one can be overdue. */
  #renewDeadline() {
    clearTimeout(this.#deadline);
    if (this.#pending.size > 0) this.#deadline = window.setTimeout(() => this.abandon(), TIMEOUT);
  }

  /**
   * Sends a request that fails only if an event or the next snapshot makes it obsolete.
   * @param {string} type
   * @param {object} [fields]
   */
  post(type, fields) { return this.request(type, fields).catch(() => {}); }

  /**
   * Creates a peer connection that trickles its candidates.
   * @param {() => string} peer returns the server's ID for it
   * @param {() => void} onfailed
   */
  createPeer(peer, onfailed) {
    const pc = new RTCPeerConnection({ iceServers: this.iceServers, bundlePolicy: "max-bundle" });
    pc.onicecandidate = ({ candidate: c }) => c?.candidate && this.post("candidate", { peer: peer(), candidate: c.candidate, mid: c.sdpMid });
    pc.onconnectionstatechange = () => pc.connectionState === "failed" && onfailed();
    return pc;
  }

  /** Closes the connection so that the session can be resumed. */
  abandon(byServer = false) {
    if (!this.#socket) return;
    this.#socket.ws.close(4000);
    this.close();
    this.onlost(byServer);
  }

  /** Closes the connection, which leaves the room. */
  close() {
    clearInterval(this.#pings);
    this.#stopWatching();
    this.#socket?.close();
    this.#socket = undefined;
    for (const request of this.#pending.values()) request.settle(lost());
  }

  /**
   * @param {string} type
   * @param {any} data
   */
  #receive(type, data) {
    if (type === "reply") Object.assign(this.#pending.get(data.id) ?? {}, { reply: data });
    else if (type === "result") this.#pending.get(data.id)?.settle(data.error && new Trouble(data.error, describeRefusal(data)));
    else this.onmessage(type, data);
  }
}
