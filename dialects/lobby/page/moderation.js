// The moderator's controls for the whole room.

import { ask } from "./ask.js";
import { showBans } from "./bans.js";
import { confirmAction } from "./confirm.js";
import { byId, inputById, isPressed, keepFocus, setPressed } from "./elements.js";
import { ActionForAll } from "./forall.js";
import { text } from "./texts.js";

export class Moderation {
  #session;
  #muteAll;

  /** @param {import("./types.js").Session} session */
  constructor(session) {
    this.#session = session;
    this.#muteAll = new ActionForAll(session, "muteAll", (c, id) => c.muteOthers([id]));
    const { run, people } = session;
    byId("lock").onclick = () => run((c) => toggleLock(c));
    byId("waiting-room").onclick = () => run((c) => c.setWaitingRoom(!isPressed("waiting-room")));
    byId("waits").onchange = () => run((c) => c.setWaits(inputById("waits").value).catch((error) => {
      this.showControls(); // restores the room's setting
      throw error;
    }));
    byId("lower-hands").onclick = () => run((c) => c.lowerHands());
    byId("no-microphones").onclick = () => run((c) => c.disableMicrophones(!isPressed("no-microphones")));
    byId("limit-screens").onclick = () => run((c) => c.limitScreens(!isPressed("limit-screens")));
    byId("show-bans").onclick = () => showBans(session);
    byId("end-meeting").onclick = async () => await confirmAction(text("moderate.endTitle"), text("moderate.endText"), text("moderate.end")) && run((c) => c.end());
    byId("mute-all").onclick = () => run((c) => {
      const targets = [...people.values()].filter((p) => !p.self && !p.screen && mayBeLive(c, p));
      return c.can.muteInOneRequest ? c.muteOthers(targets.map((p) => p.id)) : this.#muteAll.run(targets);
    });
  }

  leave() { this.#muteAll.leave(); }

  /** Shows only the controls that the dialect and the user's role offer. */
  showControls() {
    const can = this.#session.client()?.can ?? {};
    const offered = {
      "lock": can.lock || can.secret, "waiting-room": can.waitingRoom, "mute-all": can.muteOthers, "record": can.record, "lower-hands": can.lowerHands,
      "no-microphones": can.microphones, "limit-screens": can.limitScreens, "show-bans": can.listBans, "waits-row": can.waits, "end-meeting": can.end,
    };
    keepFocus(() => {
      for (const [id, on] of Object.entries(offered)) byId(id).hidden = !on;
      byId("moderation").hidden = !Object.values(offered).some(Boolean) && !can.breakouts;
    });
    byId("lock-label").textContent = text(can.secret ? "moderate.pin" : "moderate.lock");
    labelRoomControls(!!this.#session.client()?.room?.groups?.length);
    setPressed("no-microphones", !!this.#session.client()?.room?.microphones);
    setPressed("limit-screens", !!this.#session.client()?.room?.screensLimited);
    inputById("waits").value = this.#session.client()?.room?.waits ?? "";
  }

  /** @param {{locked?: boolean, waitingRoom?: boolean}} room the values that have changed */
  showRoom({ locked, waitingRoom }) {
    if (waitingRoom !== undefined) setPressed("waiting-room", waitingRoom);
    if (locked === undefined) return;
    setPressed("lock", locked);
    byId("locked").hidden = !locked;
  }
}

/** @param {boolean} hasBreakouts these controls then reach only the user's room */
function labelRoomControls(hasBreakouts) {
  const labels = {
    "mute-all": text(hasBreakouts ? "moderate.muteAllHere" : "moderate.muteAll"),
    "no-microphones": text(hasBreakouts ? "microphones.disableHere" : "microphones.disable"),
    "lower-hands": text(hasBreakouts ? "moderate.lowerHandsHere" : "moderate.lowerHands"),
  };
  for (const [id, label] of Object.entries(labels)) byId(id).querySelector("span")?.replaceChildren(label);
}

/**
 * Reports whether a microphone may be on. That of a client without a mute message also appears muted during an outage.
 * @param {import("./types.js").Client} client
 * @param {{id: string, muted?: boolean}} person
 */
function mayBeLive(client, person) { return !person.muted || !!client.findMember?.(person.id)?.muteInferred; }

/**
 * Locks or unlocks the room. A dialect without a lock sets or removes a PIN.
 * @param {import("./types.js").Client} client
 */
async function toggleLock(client) {
  const on = !isPressed("lock");
  if (client.can.lock) return client.lock(on);
  const pin = on ? await ask(text("dialog.pin"), text("dialog.pinText")) : "";
  return on && !pin ? undefined : client.secret(pin ?? "");
}
