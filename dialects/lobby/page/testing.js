// For tests: what a person would see and hear, in numbers.

import { $ } from "./dom.js";
import { chat } from "./chat.js";
import { measure, nonSilent } from "./measure.js";

// expose makes window.lobby of the parts of the page.
export function expose({ client, state, able, stage, frames, join, leave, say, setMuted, kick, shared }) {
  window.lobby = {
    async stats() {
      const measured = client() ? await measure(client()) : new Map();
      const participants = [...stage.people.values()].filter((p) => !p.self).map((p) => {
        const m = measured.get(p.id);
        return {
          id: p.id, name: p.name, screen: p.screen, muted: p.muted, talking: p.talking, hand: p.hand > 0, visible: !p.tile.hidden, trouble: p.trouble.textContent, seen: p.tile.classList.contains("seen"),
          frames: m?.frames || 0, width: m?.width || 0, height: m?.height || 0, audioEnergy: m?.audioEnergy || 0,
          audioPackets: m?.audioPackets || 0, videoPackets: m?.videoPackets || 0, nonSilent: nonSilent(m), connection: m?.state || "",
        };
      });
      return {
        state: state(), dialect: client()?.dialect || "", id: client()?.id || "", can: able(client()), moderator: !!client()?.can.kick, locked: !$("locked").hidden,
        trouble: [...stage.people.values()].find((p) => p.self && !p.screen)?.trouble.textContent || "", waiting: state() === "waiting" ? $("waiting").textContent : "",
        problem: $($("ended").hidden ? "problem" : "ended-text").textContent, status: $("status").textContent, participants, chat, frames: { ...frames.counts },
      };
    },
    frames: () => frames.list.map(({ dir, via, text, title }) => ({ dir, via, text, title })),
    connections: () => client()?.connections() || [],
    join,
    leave,
    say,
    mute: (kind, on) => setMuted(kind, on),
    kick,
    lock: (on) => client()?.lock(on),
    share: async (screen) => {
      await client().share(screen);
      shared(screen);
    },
    unshare: () => client()?.unshare(),
    configure: (id, wish) => client().configure(id, wish),
    restart: (id) => client().restart(id),
  };
}
