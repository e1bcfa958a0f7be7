// Rates each participant's connection by its packet loss.

import { statsOf } from "./measure.js";

/** @typedef {"good" | "fair" | "poor"} Quality */
/** @typedef {{packets: number, lost: number}} Counts */

const MIN_SAMPLE = 30; // packets from which a loss ratio is significant

/**
 * Adds up the packets that a connection has received or, for the user's own tile, sent.
 * @param {import("./types.js").Connection} connection
 * @param {boolean} own
 * @returns {Promise<Counts>}
 */
async function countPackets({ pc, receivers }, own) {
  const counts = { packets: 0, lost: 0 };
  for (const source of receivers ?? [pc]) {
    for (const s of (await statsOf(pc, source)).values()) {
      if (s.type === (own ? "remote-inbound-rtp" : "inbound-rtp")) counts.lost += s.packetsLost ?? 0;
      if (s.type === (own ? "outbound-rtp" : "inbound-rtp")) counts.packets += own ? s.packetsSent : s.packetsReceived + s.packetsLost;
    }
  }
  return counts;
}

/**
 * Rates the interval between two measurements. It returns undefined if there were too few packets.
 * @param {Counts} before
 * @param {Counts} now
 * @returns {Quality | undefined}
 */
export function rateLoss(before, now) {
  const packets = now.packets - before.packets, ratio = (now.lost - before.lost) / packets;
  if (!(packets >= MIN_SAMPLE)) return undefined;
  if (ratio < 0.03) return "good";
  return ratio < 0.1 ? "fair" : "poor";
}

/**
 * @param {number} score the server's, from 1 to 5
 * @returns {Quality}
 */
function rateScore(score) {
  if (score > 3) return "good";
  return score > 1 ? "fair" : "poor";
}

export class QualityMeter {
  /** @type {Map<string, Counts>} */
  #last = new Map();

  /**
   * Returns the quality since the last call, for each tile that has a media connection. The server's rating is preferred,
   * because a browser cannot distinguish a sender's loss from its own.
   * @param {import("./types.js").Client} client
   */
  async measure(client) {
    if (client.scores) return new Map([...client.scores()].filter(([, score]) => score).map(([id, score]) => [id, rateScore(score)]));
    /** @type {Map<string, Quality>} */
    const rated = new Map();
    /** @type {Map<string, Counts>} */
    const counted = new Map();
    for (const connection of client.connections()) {
      const { id, pc: { connectionState } } = connection;
      if (connectionState === "disconnected" || connectionState === "failed") rated.set(id, "poor");
      if (connectionState !== "connected") continue;
      const now = await countPackets(connection, id === client.id).catch(() => ({ packets: 0, lost: 0 })); // it was closed meanwhile
      counted.set(id, now);
      rated.set(id, rateLoss(this.#last.get(id) ?? { packets: 0, lost: 0 }, now) ?? "good");
    }
    this.#last = counted;
    return rated;
  }
}
