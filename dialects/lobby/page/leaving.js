// The last moderator's choice before leaving, and the page after a meeting.

import { byId, create, dialogById } from "./elements.js";
import { drawLinks } from "./servernotice.js";
import { text } from "./texts.js";

/**
 * Leaves, unless the meeting would continue without a moderator. Then the user chooses between ending it and handing it over.
 * @param {import("./types.js").Session} session
 * @param {() => void} leave
 */
export function requestLeave({ client, run }, leave) {
  const others = client()?.others?.() ?? [], persons = others.filter((m) => !m.noControls);
  if (!client()?.can.end || others.length === 0 || persons.some((m) => m.moderator)) return leave();
  const dialog = dialogById("leaving"), successor = /** @type {HTMLSelectElement} */ (byId("successor"));
  successor.replaceChildren(...persons.map((m) => create("option", { value: m.id }, m.name || text("people.noName"))),
    create("option", { value: "" }, text("leave.nobody")));
  const showAction = () => { byId("hand-over").textContent = text(successor.value ? "leave.handOver" : "control.leave"); };
  successor.onchange = showAction;
  showAction();
  byId("leaving-recording").hidden = byId("recording").hidden;
  byId("end-instead").onclick = () => run((c) => c.end());
  byId("hand-over").onclick = () => run(async (c) => {
    if (successor.value) await c.promote(successor.value, true);
    leave();
  });
  dialog.showModal();
}

/** @type {Record<string, import("./texts.js").TextKey | undefined>} by the reason why a session has ended */
const headings = { left: "ended.left", closed: "ended.over", ended: "ended.over", time_limit: "ended.over" };

/**
 * Replaces the join form with the page that follows a meeting.
 * @param {{why: string, message: string, room: string, recorded: boolean}} end
 * @param {() => void} onreturn called when the user has returned to the form
 */
export function showEnd({ why, message, room, recorded }, onreturn) {
  byId("ended-room").textContent = byId("room-name").textContent;
  byId("ended-title").textContent = text(headings[why] ?? "ended.other");
  byId("ended-text").textContent = why === "closed" ? text("ended.thanks") : message;
  drawLinks(byId("ended-links"), room);
  byId("ended-recorded").hidden = !recorded || byId("ended-links").hasChildNodes();
  byId("rejoin").textContent = text(why === "left" ? "ended.rejoin" : "ended.back");
  byId("rejoin").onclick = () => {
    byId("ended").hidden = true;
    byId("entrance").hidden = false;
    byId("enter").focus();
    onreturn();
  };
  byId("entrance").hidden = true;
  byId("ended").hidden = false;
  byId("ended-title").focus();
}
