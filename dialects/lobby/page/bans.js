// The question before a ban, and the dialog that lists and lifts bans.

import { confirmAction } from "./confirm.js";
import { button, byId, create, dialogById, keepFocus } from "./elements.js";
import { findTarget } from "./people.js";
import { formatDate, text } from "./texts.js";

/** @import {Ban, Client, Session} from "./types.js" */

/**
 * @param {Session} session
 * @param {import("./people.js").PersonRef} person
 */
export async function requestBan(session, person) {
  const ban = await session.client()?.previewBan(findTarget(session, person));
  const effects = ban ? [text(ban.forMeeting ? "ban.forMeeting" : "ban.lasting"), text(ban.addressOnly ? "ban.addressOnly" : "ban.others")] : [];
  const confirmed = await confirmAction(text("moderate.banTitle", { name: person.name }), effects.join(" "), text("moderate.ban"));
  if (confirmed) await session.client()?.ban(findTarget(session, person));
}

/** @param {Session} session */
export function showBans(session) {
  byId("ban-list").replaceChildren();
  byId("bans-state").textContent = "";
  byId("lift-bans").hidden = false; // it also works if the list cannot be loaded
  byId("lift-bans").onclick = async () => {
    if (await confirmAction(text("ban.liftAllTitle"), text("ban.liftAllText"), text("ban.liftAll"))) lift(session, (c) => c.liftBans(), text("ban.none"));
  };
  dialogById("bans").showModal();
  return session.run(async (c) => drawBans(session, await c.listBans()));
}

/**
 * @param {Session} session
 * @param {(client: Client) => Promise<void>} request
 * @param {string} result
 */
function lift(session, request, result) {
  return session.run(async (c) => {
    await request(c);
    byId("bans-state").textContent = result;
    drawBans(session, await c.listBans());
  });
}

/**
 * @param {Session} session
 * @param {Ban[]} bans
 */
function drawBans(session, bans) {
  const newestFirst = [...bans].sort((a, b) => Number(new Date(b.at ?? 0)) - Number(new Date(a.at ?? 0)));
  keepFocus(() => {
    byId("ban-list").replaceChildren(...newestFirst.map((ban) => drawBan(session, ban)));
    byId("lift-bans").hidden = bans.length === 0;
  }, () => byId("close-bans"));
  if (bans.length === 0) byId("bans-state").textContent = text("ban.none");
}

/**
 * @param {Session} session
 * @param {Ban} ban
 */
function drawBan(session, { id, name = text("people.noName"), by, at, addressOnly, forMeeting }) {
  const origin = [at && formatDate(new Date(at)), by && text("ban.by", { name: by })].filter(Boolean).join(" · ");
  const action = button(text("ban.lift"), () => lift(session, (c) => c.liftBan(id), text("ban.lifted", { name })));
  action.ariaLabel = text("ban.liftOne", { name });
  return create("li", {}, create("div", {},
    create("bdi", {}, name), create("small", {}, origin), create("small", {}, text(forMeeting ? "ban.untilEnd" : "ban.untilLifted")),
    addressOnly && create("small", { className: "warning" }, text("ban.addressOnly"))), action);
}
