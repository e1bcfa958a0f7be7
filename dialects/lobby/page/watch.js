// Connections that carry no sound and picture, and what to do about them. A browser
// says nothing for half a minute, and then only that it has failed.

import { text as tr } from "./texts.js";

const LOOK = 500; // ms between looks
const PATIENCE = 7000; // ms that a connection may take
const GAP = 5000; // ms between the end of one and its next try

const UNSEEN = tr("media.unseen") + " ";
const UNHEARD = tr("media.unheard") + " ";

// addresses lists those that a description offers for media.
export function addresses(sdp = "") {
  const found = [...sdp.matchAll(/^a=candidate:\S+ \d+ \S+ \d+ (\S+) (\d+) /gm)];
  return [...new Set(found.map(([, ip, port]) => (ip.includes(":") ? `[${ip}]` : ip) + ":" + port))];
}

const isHere = (address) => /^(127\.|\[::1\])/.test(address);

// why says why nothing gets through.
export function why(pc, browser = navigator.userAgent) {
  const offered = addresses(pc.remoteDescription?.sdp);
  if (!pc.remoteDescription) return tr("media.pending");
  if (!offered.length) return tr("media.noAddress");
  if (offered.every(isHere) && browser.includes("Firefox")) {
    return tr("media.loopback", { address: offered[0] });
  }
  return tr("media.firewall", { addresses: offered.slice(0, 3).join(", ") });
}

// Watch tells for each tile what is wrong with its connection, and "" once it is well.
export class Watch {
  // tell is called with the id of a tile and words.
  constructor(tell) {
    this.tell = tell;
    this.tiles = new Map(); // id → {well: when it last was, or began; listed: when there last was a connection; words}
  }

  start(client) {
    this.stop();
    this.timer = setInterval(() => this.look(client, performance.now()), LOOK);
  }

  stop() {
    clearInterval(this.timer);
    for (const [id, t] of this.tiles) this.#say(id, t, ""); // a tile outlasts a reconnection
    this.tiles.clear();
  }

  look(client, now) {
    let connected = false;
    for (const { id, pc } of client.connections()) {
      const t = this.tiles.get(id) || { well: now, words: "" };
      this.tiles.set(id, t);
      t.listed = now;
      if (pc.connectionState === "connected") {
        connected = true;
        t.well = now;
        this.#say(id, t, "");
      } else if (pc.connectionState === "failed" || now - t.well > PATIENCE) {
        this.#say(id, t, (id === client.id ? UNSEEN : UNHEARD) + why(pc));
      }
    }
    // Somebody who sends nothing any more is well; we ourselves have given up.
    for (const [id, t] of this.tiles) {
      if (id === client.id || now - t.listed <= GAP) continue;
      this.tiles.delete(id);
      this.#say(id, t, "");
    }
    // Who sends on the connections that it gets the others by has none of its own.
    if (client.sendsOnAll) {
      const wrong = connected ? null : [...this.tiles.values()].find((t) => t.words);
      this.tell(client.id, wrong ? wrong.words.replace(UNHEARD, UNSEEN) : "");
    }
  }

  #say(id, t, words) {
    if (t.words === words) return;
    t.words = words;
    this.tell(id, words);
  }
}
