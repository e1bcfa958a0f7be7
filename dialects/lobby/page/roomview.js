// The participants and streams of the user's room, and the tiles that result from them.

import { FORCE_MUTED, LIVE } from "./signalling.js";
import { text } from "./texts.js";

/** @typedef {import("./signalling.js").Member} Member */
/** @typedef {import("./signalling.js").Stream} Stream */
/** @typedef {{owner: string, stream?: string, receivers: RTCRtpReceiver[]}} Tile */

/**
 * Returns the reason why the user does not receive a Spreed user's camera, or "". Without a call, the camera has no tracks.
 * @param {Stream | undefined} camera
 */
function describePrivacy(camera) {
  if (!camera?.private) return "";
  return camera.audio || camera.video ? text("tile.privateCall") : text("tile.notInMeeting");
}

export class RoomView {
  /** @type {Map<string, Member>} the others */
  members = new Map();
  /** @type {Map<string, Stream>} including the user's own */
  streams = new Map();
  /** @type {Map<string, Tile>} */
  tiles = new Map();

  #emit;
  #receiversOf;

  /**
   * @param {(event: string, detail: object) => void} emit receives the events member, media and gone
   * @param {(stream: string) => RTCRtpReceiver[] | undefined} receiversOf
   */
  constructor(emit, receiversOf) {
    this.#emit = emit;
    this.#receiversOf = receiversOf;
  }

  /**
   * @param {Member[]} members
   * @param {Stream[]} streams
   */
  load(members, streams) {
    const before = [...this.members.keys()];
    this.members = new Map(members.map((m) => [m.id, m]));
    this.streams = new Map(streams.map((s) => [s.id, s]));
    for (const tile of this.tiles.values()) tile.stream = undefined; // the media event makes the gallery repeat its request
    for (const id of new Set([...before, ...this.members.keys()])) this.#draw(id);
  }

  /** @param {Member} member */
  setMember(member) {
    if (member.gone) this.members.delete(member.id);
    else this.members.set(member.id, member);
    this.#draw(member.id);
  }

  /**
   * Applies a change, and returns the stream's owner.
   * @param {Stream} stream
   */
  setStream(stream) {
    const { owner } = this.streams.get(stream.id) ?? stream;
    if (stream.gone) this.streams.delete(stream.id);
    else this.streams.set(stream.id, stream);
    this.#draw(owner);
    return owner;
  }

  /** @param {string} owner */
  streamsOf(owner) { return [...this.streams.values()].filter((s) => s.owner === owner); }

  /**
   * Returns the streams on a participant's own tile: the first camera, and all microphones without one.
   * @param {string} owner
   */
  #streamsOfTile(owner) {
    const streams = this.streamsOf(owner).filter((s) => !s.screen);
    return [...streams.filter((s) => s.video).slice(0, 1), ...streams.filter((s) => !s.video)];
  }

  /** Passes the current receivers to the tiles. */
  updateMedia() {
    for (const [id, { owner, stream }] of this.tiles) this.#setTile(id, owner, stream);
  }

  /**
   * Every participant has a tile, whatever its name. Screens and further cameras have their own.
   * @param {string} owner
   */
  #draw(owner) {
    const member = this.members.get(owner), shown = new Set();
    if (member) {
      const own = this.#streamsOfTile(owner), [camera] = own, others = this.streamsOf(owner).filter((s) => !own.includes(s));
      const { moderator, talking, listener, hand } = member, name = member.name || text("people.noName");
      for (const stream of [camera, ...others]) {
        const id = stream === camera ? owner : `${owner}#${stream?.id}`;
        const state = id === owner ? { person: member.person ?? id, moderator, talking, hand: hand ? Date.parse(hand) : 0 } : { screen: true, moderator: moderator && stream.screen };
        const audible = (id === owner ? own : [stream]).some((s) => s.audio === LIVE);
        const note = id === owner ? describePrivacy(camera) : "";
        this.#emit("member", { id, name, audioMuted: listener || !audible, videoMuted: stream?.video !== LIVE, away: !!member.away, note, ...state });
        this.#setTile(id, owner, stream?.id);
        shown.add(id);
      }
    }
    for (const [id, tile] of this.tiles) {
      if (tile.owner === owner && !shown.has(id) && this.tiles.delete(id)) this.#emit("gone", { id });
    }
  }

  /**
   * @param {string} id
   * @param {string} owner
   * @param {string} [stream]
   */
  #setTile(id, owner, stream) {
    const ids = id === owner ? this.#streamsOfTile(owner).map((s) => s.id) : [stream ?? ""];
    const was = this.tiles.get(id), receivers = ids.flatMap((one) => this.#receiversOf(one) ?? []);
    this.tiles.set(id, { owner, stream, receivers });
    if (was?.stream === stream && was?.receivers.length === receivers.length && receivers.every((r) => was.receivers.includes(r))) return;
    this.#emit("media", { id, stream: receivers.length ? new MediaStream(receivers.map((r) => r.track)) : null });
  }

  /**
   * @param {string} owner
   * @param {import("./types.js").Kind} kind
   */
  isForceMuted(owner, kind) { return this.streamsOf(owner).some((s) => !s.screen && s[kind] === FORCE_MUTED); }
}
