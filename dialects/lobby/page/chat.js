// What has been said.

import { fitHeight, keepEndVisible, wireChatField } from "./chatfield.js";
import { showChatField } from "./chatrules.js";
import { $, el } from "./dom.js";
import { checkLength } from "./limits.js";
import { splitLinks } from "./linkify.js";
import { announce } from "./notices.js";
import { explainAbsence, findRecipient, personOf, referTo } from "./people.js";
import { openPanel } from "./tabs.js";
import { formatTime, text as tr } from "./texts.js";
import { CHATTER } from "./toastqueue.js";
import { hideToast, showToast } from "./toasts.js";

const KEPT = 500; // messages
const REPEAT_TIME = 3000; // ms after a join, in which the server repeats the notices that still apply

// In the order of the lines. sent is the server's time, and time is the displayed one; both are in ms since the epoch.
export const chat = []; // {id, from, person, name, text, own, direct, to, group, sent, time}

let session = null;
let recipient = null; // of private messages: a PersonRef
let drafts = new Map(); // the unsent texts that are not in the field, by the recipient's key
let restoredAt = 0; // in ms since the epoch

const keyOf = (person) => (person ? personOf(person) : "");

// forget deletes all messages and drafts.
export function forget() {
  deleteMessages(() => true);
  deleteDrafts();
}

// forgetPrivateChat deletes the private messages and all drafts.
export function forgetPrivateChat() {
  deleteMessages((m) => m.direct);
  deleteDrafts();
}

function deleteDrafts() {
  address(null);
  drafts = new Map();
  setDraft("");
}

function setDraft(text) {
  $("text").value = text;
  fitHeight($("text"));
  checkLength($("text"));
}

// chatState is the chat's part of the TabState.
export const chatState = {
  save: () => ({ messages: chat, recipient, drafts: [...drafts], draft: $("text").value, unread: countUnread() }),
  restore(saved) {
    for (const m of saved.messages) insertMessage(m, chat.length);
    $("lines").scrollTop = $("lines").scrollHeight;
    address(saved.recipient);
    drafts = new Map(saved.drafts);
    setDraft(saved.draft);
    if (!isChatVisible()) showUnread(saved.unread);
    restoredAt = Date.now();
  },
};

// switchDraft keeps a private draft with its recipient. A public one may become private.
function switchDraft(next) {
  if (keyOf(next) === keyOf(recipient) || !recipient && !drafts.get(keyOf(next))) return;
  drafts.set(keyOf(recipient), $("text").value);
  setDraft(drafts.get(keyOf(next)) ?? "");
  drafts.delete(keyOf(next));
}

function address(person) {
  const next = person && referTo(session, person);
  switchDraft(next);
  recipient = next;
  $("private").hidden = !person;
  updateChatField();
}

export function updateChatField() {
  const found = recipient && findRecipient(session, recipient);
  if (found) recipient = { ...recipient, name: found.name };
  $("recipient").textContent = recipient ? tr("chat.toOne", recipient) : "";
  showChatField(session.client(), found ?? recipient, whisper);
}

// whisper sends the next messages to one participant.
export function whisper(person) {
  address(person);
  openPanel("chat");
}

// say sends a message, and reports whether it was sent. A private message never falls back to the room.
export async function say(text) {
  const to = recipient;
  let sent = false;
  if (!text.trim() || session.client()?.can.chat === false) return false;
  await session.run(async (c) => {
    await (to ? sayPrivately(c, text.trim(), to) : c.say(text.trim()));
    sent = true;
  });
  return sent;
}

// sayPrivately leaves the search for a person outside the user's room to the server.
async function sayPrivately(client, text, to) {
  const found = findRecipient(session, to);
  try {
    if (found) return await client.say(text, found.id);
    if (client.sayToPerson) return await client.sayToPerson(text, personOf(to));
  } catch (e) {
    if (e.code !== "not found") throw e;
  }
  throw new Error(tr("chat.notSent", { reason: explainAbsence(session, to) }));
}

export function wireChat(meeting) {
  session = meeting;
  $("end-private").onclick = () => whisper(null);
  wireChatField($("text"));
  keepEndVisible($("lines"));
  $("say").onsubmit = async (e) => {
    e.preventDefault();
    const typed = $("text").value, to = recipient, visitDrafts = drafts;
    setDraft("");
    if (await say(typed) || drafts !== visitDrafts) return;
    if (keyOf(to) === keyOf(recipient)) setDraft($("text").value || typed);
    else drafts.set(keyOf(to), drafts.get(keyOf(to)) || typed);
  };
}

const linked = (text) => splitLinks(text).map((part) => (part.href ? el("a", { href: part.href, target: "_blank", rel: "noopener noreferrer" }, part.text) : part.text));

// clearChat removes the public messages of the main room or a breakout room: all, or those before a time.
export function clearChat({ group, before } = {}) {
  const stays = (m) => m.direct || m.from === "server" || m.group !== group || m.sent >= Date.parse(before);
  deleteMessages((m) => !stays(m));
}

function deleteMessages(match) {
  const count = chat.length;
  for (let i = count - 1; i >= 0; i--) {
    if (!match(chat[i])) continue;
    chat.splice(i, 1);
    $("lines").children[i].remove();
  }
  if (chat.length === count) return;
  hideToast("chat");
  showUnread(Math.min(countUnread(), chat.length));
}

const countUnread = () => Number($("unread").textContent);
const isChatVisible = () => !$("chat").hidden && !$("side").hidden;

function showUnread(count) {
  $("unread").hidden = count === 0;
  $("unread").textContent = count ? String(count) : "";
}

const describeAuthor = ({ name, own, direct, to }) => (direct ? tr(own ? "chat.privateTo" : "chat.privateFrom", { name: own ? to : name }) : own ? tr("chat.you") : name);

function insertMessage(m, index) {
  const reply = m.direct && !m.own ? el("button", { type: "button", className: "link", onclick: () => whisper({ id: m.from, person: m.person, name: m.name }) }, tr("chat.reply")) : null;
  const box = $("lines");
  chat.splice(index, 0, m);
  chat.splice(0, chat.length - KEPT);
  box.insertBefore(el("div", { className: "line" + (m.own ? " own" : "") + (m.direct ? " private" : "") },
    el("span", { className: "who" }, el("bdi", {}, describeAuthor(m)), " ", el("time", {}, formatTime(new Date(m.time)))),
    el("span", { className: "what", dir: "auto" }, ...linked(m.text)), reply), box.children[index] ?? null);
  while (box.childElementCount > KEPT) box.firstElementChild.remove();
}

// isShown recognizes a message that the server sends again after a reload. Its notices have no ID.
function isShown({ id, from, text }) {
  if (id) return chat.some((m) => m.id === id && m.from === from);
  return from === "server" && Date.now() - restoredAt < REPEAT_TIME && chat.some((m) => m.from === from && m.text === text);
}

// line shows a message. An earlier one is inserted by its time on the server, and is not announced. It counts as unread
// if the user has missed it in another room.
export function line({ id, from, person, name, text, own, private: direct, to, group, at, earlier = !!at, missed }) {
  const sent = at ? new Date(at).getTime() : undefined, next = earlier ? chat.findIndex((m) => m.sent > sent) : -1;
  const message = { id, from, person, name, text, own: !!own, direct, to, group, sent, time: sent ?? Date.now() };
  if (isShown(message)) return;
  const box = $("lines"), follows = own || box.scrollHeight - box.scrollTop - box.clientHeight < 60;
  insertMessage(message, next < 0 ? chat.length : next);
  if (follows) box.scrollTop = box.scrollHeight;
  if (own || earlier && !missed || isChatVisible()) return;
  showUnread(countUnread() + 1);
  if (earlier) return;
  announce(tr("chat.new", { name, text }));
  const exposed = direct && $("share").ariaPressed === "true"; // the shared screen may show this page
  const content = [el("bdi", {}, describeAuthor(message)), exposed ? "" : ": ", el("span", { dir: "auto" }, exposed ? "" : text)];
  if (from !== "server") showToast("chat", content, { symbol: "chat", rank: CHATTER, panel: "chat" });
}
