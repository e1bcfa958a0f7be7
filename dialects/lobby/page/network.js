// What happens when the browser gets to the server by another network than a moment ago:
// its sockets and connections lead nowhere then, and it may take half a minute until they
// say so.

import { statsOf } from "./measure.js";
import { answers } from "./returning.js";

const LOOK = 700; // ms in which something comes by a connection that works
const WARY = 100; // looks for which connections are watched after a change: longer than servers wait for a dead socket

const pause = (ms) => new Promise((r) => setTimeout(r, ms));

// received counts the bytes that have come by each connection.
function received(pcs) {
  return Promise.all(pcs.map(async (pc) => {
    let bytes = 0;
    for (const s of (await statsOf(pc)).values()) if (s.type === "transport") bytes += s.bytesReceived;
    return bytes;
  }));
}

const begins = (pc) => ["new", "connecting"].includes(pc.connectionState);

export class Network {
  // joined returns the client that is in a meeting; null: none is.
  constructor(joined, look = LOOK) {
    Object.assign(this, { joined, look, busy: false, fresh: false, again: false });
  }

  listen() {
    addEventListener("online", () => this.check(true));
    navigator.connection?.addEventListener("change", () => this.check(false));
  }

  // check has the client connect anew if the server is there, but nothing comes from it any
  // more. fresh says that there was no network for a moment: then one silent connection is enough.
  async check(fresh) {
    this.fresh ||= fresh;
    this.again = this.busy;
    if (this.busy) return;
    this.busy = true;
    try {
      for (let client = this.joined(); client && client === this.joined();) {
        const pcs = client.connections().map(({ pc }) => pc);
        if (!pcs.length && !this.fresh) return;
        this.again = false;
        const before = await received(pcs);
        await pause(this.look);
        const after = await received(pcs), silent = pcs.filter((_, i) => after[i] <= before[i]);
        if (silent.length < pcs.length && (!this.fresh || silent.every((pc) => begins(pc) || pc.connectionState === "closed"))) {
          if (this.again) continue; // what came may have come before the latest change
          this.#watch(client, pcs);
          return;
        }
        if (!(await answers()) || client !== this.joined()) continue;
        this.watched = null;
        client.moved();
        return;
      }
    } finally {
      this.busy = this.fresh = false;
    }
  }

  // watch: some connections find the new way by themselves, but a socket never does. If one of
  // them is lost soon after, the network was another one after all.
  async #watch(client, pcs) {
    const watched = this.watched = pcs.filter((pc) => !begins(pc));
    const current = () => this.watched === watched && client === this.joined();
    for (let n = 0; n < WARY && current(); n++) {
      if (watched.some((pc) => ["disconnected", "failed"].includes(pc.connectionState)) && await answers() && current()) {
        client.moved();
        return;
      }
      await pause(this.look);
    }
  }
}
