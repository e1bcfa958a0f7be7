// Coming back to a meeting whose server has gone away, as it does when it is restarted.

import { text as tr } from "./texts.js";

const EVERY = 2000; // ms between looks whether the server answers

// What refuses now and may let in a moment later.
const passing = new Set(["unreachable", "running", "busy"]);

const pause = (ms) => new Promise((r) => setTimeout(r, ms));

// answers reports whether the server is there.
export async function answers() {
  try {
    return (await fetch("lobby/server.json", { cache: "no-store", signal: AbortSignal.timeout(EVERY * 2) })).ok;
  } catch {
    return false;
  }
}

// comeBack enters again as soon as that can be. say is called with what is waited for,
// and going says whether anybody still wants to. It throws what keeps us out for good.
export async function comeBack({ enter, say, going, every = EVERY }) {
  for (; going(); await pause(every)) {
    if (!(await answers())) {
      say(tr("server.restarting"));
    } else if (going()) {
      try {
        await enter();
        return;
      } catch (e) {
        if (!passing.has(e.code)) throw e;
        say(tr("server.notYet") + " " + e.message);
      }
    }
  }
}
