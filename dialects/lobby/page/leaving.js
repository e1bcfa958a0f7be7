// The last moderator's choice before leaving, and the page after a meeting.

import { confirmAction } from "./confirm.js";
import { byId, create, dialogById, keepFocus } from "./elements.js";
import { chooseConnection, personOf, requireTarget } from "./people.js";
import { checkLinks, drawLinks } from "./recordinglinks.js";
import { text } from "./texts.js";

const CHECK_INTERVAL = 3000; // ms between requests for the result of a recording

let checkTimer = 0;
let recordedElsewhere = false; // when the question was opened
/** @type {import("./people.js").PersonRef | undefined} the selected participant, who stays in the menu during a reload */
let successor;

const successorMenu = () => /** @type {HTMLSelectElement} */ (byId("successor"));

/**
 * Leaves, unless the meeting would continue without a moderator. Then the user chooses between ending it and handing it over.
 * @param {import("./types.js").Session} session
 * @param {() => void} leave
 * @param {() => void} [otherwise] replaces leave if there is nothing to choose
 */
export async function requestLeave(session, leave, otherwise = leave) {
  const { client, run } = session, own = client(), remaining = own?.remaining?.();
  if (!own?.can.end || !remaining || !needsModerator(remaining)) return otherwise();
  byId("end-instead").onclick = () => run((c) => c.end());
  byId("hand-over").onclick = () => run(async (c) => {
    if (successor && !byId("successor-row").hidden) await c.promote(requireTarget(session, successor, { anyRoom: true }), true);
    leave();
  });
  successorMenu().replaceChildren();
  successor = undefined;
  recordedElsewhere = false;
  showChoices(remaining);
  dialogById("leaving").showModal();
  recordedElsewhere = !!await own.isRecordedElsewhere?.();
  updateLeaving(own);
}

/**
 * Is like requestLeave, but always asks.
 * @param {import("./types.js").Session} session
 * @param {() => void} leave
 */
export const confirmLeave = (session, leave) => requestLeave(session, leave, async () => {
  if (await confirmAction(text("leave.askTitle"), text("leave.askText"), text("control.leave"))) leave();
});

/** @param {import("./types.js").Remaining} remaining */
const needsModerator = ({ others, waiting }) => (others.length > 0 || waiting) && !others.some((m) => m.moderator && !m.noControls);

/**
 * Updates the open question after a change of the connection, the room or its participants.
 * @param {import("./types.js").Client} client
 */
export function updateLeaving(client) {
  const remaining = dialogById("leaving").open && client.remaining?.();
  if (remaining) keepFocus(() => showChoices(remaining), () => byId("stay"));
}

/**
 * Lists the candidates. The selection never passes to another person by itself.
 * @param {import("./people.js").Whereabouts[]} present
 */
function showSuccessors(present) {
  const menu = successorMenu(), choseNobody = menu.length > 1 && !menu.value;
  const current = successor && chooseConnection(present, successor), absent = successor && !current ? [successor] : [];
  const chosen = choseNobody ? "" : (current ?? successor)?.id;
  const options = [
    ...present.map((m) => [m.id, m.name || text("people.noName")]),
    ...absent.map((m) => [m.id, text("people.absent", { name: m.name || text("people.noName") })]),
    ["", text("leave.nobody")],
  ];
  if (JSON.stringify(options) !== JSON.stringify([...menu.options].map((o) => [o.value, o.textContent]))) { // an open menu would close
    menu.replaceChildren(...options.map(([value, label]) => create("option", { value, selected: value === chosen }, label)));
  }
  const readChoice = () => {
    const m = [...present, ...absent].find(({ id }) => id === menu.value);
    successor = m && { id: m.id, name: m.name, person: personOf(m) };
    byId("hand-over").textContent = text(m ? "leave.handOver" : "control.leave");
  };
  menu.onchange = readChoice;
  readChoice();
}

/** @param {import("./types.js").Remaining} remaining */
function showChoices({ others, waiting, recording, streamed, offline }) {
  if (offline) byId("hand-over").textContent = text("control.leave");
  else showSuccessors(others.filter((m) => !m.noControls));
  const hasCandidates = !offline && successorMenu().length > 1;
  byId("successor-row").hidden = !hasCandidates;
  byId("end-instead").hidden = offline;
  byId("leaving-choice").textContent = text(offline ? "leave.offline" : hasCandidates ? "leave.text" : "leave.noSuccessor");
  byId("leaving-waiting").hidden = !waiting;
  byId("leaving-recording").hidden = !recording && !recordedElsewhere;
  byId("leaving-stream").hidden = !streamed;
}

/**
 * Shows the user's recordings, and follows them until each is saved or has failed.
 * @param {string} room
 */
async function followRecordings(room) {
  const pending = document.hidden || await checkLinks(), list = byId("ended-links"), links = drawLinks(room);
  clearTimeout(checkTimer);
  if (byId("ended").hidden) return;
  if (links.map((e) => e.textContent).join("") !== list.textContent) keepFocus(() => list.replaceChildren(...links), () => byId("ended-title"));
  if (pending) checkTimer = window.setTimeout(() => followRecordings(room), CHECK_INTERVAL);
}

/** @type {Record<string, import("./texts.js").TextKey | undefined>} by the reason why a session has ended */
const headings = { left: "ended.left", closed: "ended.over", ended: "ended.over", time_limit: "ended.over", debriefed: "ended.over" };

/**
 * Replaces the join form with the page that follows a meeting.
 * @param {{why: string, message: string, room: string, recorded: boolean}} end
 * @param {() => void} onreturn called when the user has returned to the form
 */
export function showEnd({ why, message, room, recorded }, onreturn) {
  byId("ended-room").textContent = byId("room-name").textContent;
  byId("ended-title").textContent = text(headings[why] ?? "ended.other");
  byId("ended-text").textContent = why === "closed" ? text("ended.thanks") : message;
  byId("ended-links").replaceChildren(...drawLinks(room));
  byId("ended-recorded").hidden = !recorded || byId("ended-links").hasChildNodes();
  byId("rejoin").textContent = text(["left", "signed_out", "absent"].includes(why) ? "ended.rejoin" : "ended.back");
  byId("rejoin").onclick = () => {
    byId("ended").hidden = true;
    byId("entrance").hidden = false;
    byId("enter").focus();
    onreturn();
  };
  byId("entrance").hidden = true;
  byId("ended").hidden = false;
  byId("ended-title").focus();
  followRecordings(room);
}
