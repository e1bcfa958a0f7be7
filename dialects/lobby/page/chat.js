// What has been said.

import { $, el } from "./dom.js";
import { splitLinks } from "./linkify.js";
import { announce, showStatus, showToast } from "./notices.js";
import { openPanel } from "./tabs.js";
import { formatTime, text as tr } from "./texts.js";

const KEPT = 500; // messages

export const chat = []; // {from, name, text, own}

let session = null;
let recipient = null; // of private messages: {id, name}

export function forget() {
  chat.length = 0;
  $("lines").replaceChildren();
  $("unread").hidden = true;
  $("unread").textContent = "";
  address(null);
}

function address(person) {
  recipient = person && { id: person.id, name: person.name };
  $("private").hidden = !person;
  $("text").placeholder = person ? tr("chat.toOne", recipient) : tr("chat.toAll");
  $("recipient").textContent = person ? tr("chat.toOne", recipient) : "";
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
  $("say").onsubmit = async (e) => {
    e.preventDefault();
    const typed = $("text").value;
    $("text").value = "";
    if (!(await say(typed))) $("text").value ||= typed;
  };
}

const linked = (text) => splitLinks(text).map((part) => (part.href ? el("a", { href: part.href, target: "_blank", rel: "noopener noreferrer" }, part.text) : part.text));

export function line({ from, name, text, own, private: direct, to, at }) {
  chat.push({ from, name, text, own: !!own });
  chat.splice(0, chat.length - KEPT);
  const author = direct ? tr(own ? "chat.privateTo" : "chat.privateFrom", { name: own ? to : name }) : own ? tr("chat.you") : name;
  const reply = direct && !own ? el("button", { type: "button", className: "link", onclick: () => whisper({ id: from, name }) }, tr("chat.reply")) : null;
  const box = $("lines"), follows = own || box.scrollHeight - box.scrollTop - box.clientHeight < 60;
  box.append(el("div", { className: "line" + (own ? " own" : "") + (direct ? " private" : "") },
    el("span", { className: "who" }, el("bdi", {}, author), " ", el("time", {}, formatTime(at ? new Date(at) : new Date()))),
    el("span", { className: "what", dir: "auto" }, ...linked(text)), reply));
  while (box.childElementCount > KEPT) box.firstElementChild.remove();
  if (follows) box.scrollTop = box.scrollHeight;
  if (own || at || !$("chat").hidden && !$("side").hidden) return; // at marks the history
  $("unread").hidden = false;
  $("unread").textContent = String(Number($("unread").textContent || 0) + 1);
  announce(tr("chat.new", { name, text }));
  const exposed = direct && $("share").ariaPressed === "true"; // the shared screen may show this page
  if (from !== "server") showToast("chat", author, exposed ? "" : text);
}
