// What has been said.

import { fitHeight, keepEndVisible, wireChatField } from "./chatfield.js";
import { showChatField } from "./chatrules.js";
import { $, el } from "./dom.js";
import { splitLinks } from "./linkify.js";
import { announce, showStatus } from "./notices.js";
import { openPanel } from "./tabs.js";
import { formatTime, text as tr } from "./texts.js";
import { CHATTER } from "./toastqueue.js";
import { hideToast, showToast } from "./toasts.js";

const KEPT = 500; // messages

export const chat = []; // {from, name, text, own, direct, group, sent}, in the order of the lines

let session = null;
let recipient = null; // of private messages: {id, name}

export function forget() {
  chat.length = 0;
  $("lines").replaceChildren();
  showUnread(0);
  address(null);
}

function address(person) {
  recipient = person && { id: person.id, name: person.name };
  $("private").hidden = !person;
  updateChatField();
  $("recipient").textContent = person ? tr("chat.toOne", recipient) : "";
}

export const updateChatField = () => showChatField(session.client(), recipient, whisper);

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
  if (to && !session.people.has(to.id)) {
    showStatus(tr("chat.recipientLeft", to));
    return false;
  }
  await session.run(async (c) => {
    await c.say(text.trim(), to?.id);
    sent = true;
  });
  return sent;
}

export function wireChat(meeting) {
  session = meeting;
  $("end-private").onclick = () => whisper(null);
  wireChatField($("text"));
  keepEndVisible($("lines"));
  $("say").onsubmit = async (e) => {
    e.preventDefault();
    const typed = $("text").value;
    $("text").value = "";
    if (!(await say(typed))) $("text").value ||= typed;
    fitHeight($("text"));
  };
}

const linked = (text) => splitLinks(text).map((part) => (part.href ? el("a", { href: part.href, target: "_blank", rel: "noopener noreferrer" }, part.text) : part.text));

// clearChat removes the public messages of the main room or a breakout room: all, or those before a time.
export function clearChat({ group, before } = {}) {
  const count = chat.length;
  for (let i = count - 1; i >= 0; i--) {
    const m = chat[i], stays = m.direct || m.from === "server" || m.group !== group || m.sent >= Date.parse(before);
    if (stays) continue;
    chat.splice(i, 1);
    $("lines").children[i].remove();
  }
  if (chat.length === count) return;
  hideToast("chat");
  showUnread(Math.min(Number($("unread").textContent), chat.length));
}

function showUnread(count) {
  $("unread").hidden = count === 0;
  $("unread").textContent = count ? String(count) : "";
}

// line shows a message. An earlier one is inserted by its time on the server, and is not announced.
export function line({ from, name, text, own, private: direct, to, group, at, earlier = !!at }) {
  const sent = at ? new Date(at).getTime() : undefined, next = earlier ? chat.findIndex((m) => m.sent > sent) : -1;
  chat.splice(next < 0 ? chat.length : next, 0, { from, name, text, own: !!own, direct, group, sent });
  chat.splice(0, chat.length - KEPT);
  const author = direct ? tr(own ? "chat.privateTo" : "chat.privateFrom", { name: own ? to : name }) : own ? tr("chat.you") : name;
  const reply = direct && !own ? el("button", { type: "button", className: "link", onclick: () => whisper({ id: from, name }) }, tr("chat.reply")) : null;
  const box = $("lines"), follows = own || box.scrollHeight - box.scrollTop - box.clientHeight < 60;
  box.insertBefore(el("div", { className: "line" + (own ? " own" : "") + (direct ? " private" : "") },
    el("span", { className: "who" }, el("bdi", {}, author), " ", el("time", {}, formatTime(at ? new Date(at) : new Date()))),
    el("span", { className: "what", dir: "auto" }, ...linked(text)), reply), box.children[next] ?? null);
  while (box.childElementCount > KEPT) box.firstElementChild.remove();
  if (follows) box.scrollTop = box.scrollHeight;
  if (own || earlier || !$("chat").hidden && !$("side").hidden) return;
  showUnread(Number($("unread").textContent) + 1);
  announce(tr("chat.new", { name, text }));
  const exposed = direct && $("share").ariaPressed === "true"; // the shared screen may show this page
  const content = [el("bdi", {}, author), exposed ? "" : ": ", el("span", { dir: "auto" }, exposed ? "" : text)];
  if (from !== "server") showToast("chat", content, { symbol: "chat", rank: CHATTER, panel: "chat" });
}
