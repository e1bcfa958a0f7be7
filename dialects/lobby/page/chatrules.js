// Shows who can read the chat later, and offers a moderator to disable, share or clear it.

import { confirmAction } from "./confirm.js";
import { button, byId, inputById, isPressed, keepFocus, setPressed } from "./elements.js";
import { text } from "./texts.js";

const MAX_MODERATORS = 3; // that are offered as recipients; People has the others

/** @param {import("./types.js").Session} session */
export function wireChatRules({ run }) {
  byId("share-chat").onclick = async () => {
    const on = !isPressed("share-chat");
    if (!on || await confirmAction(text("chat.shareTitle"), text("chat.shareText"), text("chat.share"))) run((c) => c.shareChat(on));
  };
  byId("no-chat").onclick = () => run((c) => c.disableChat(!isPressed("no-chat")));
  byId("clear-chat").onclick = async () => {
    if (await confirmAction(text("chat.clearTitle"), text("chat.clearText"), text("chat.clear"))) run((c) => c.clearChat());
  };
}

/**
 * @param {import("./signalling.js").ChatRules} chat
 * @param {boolean} [waitingRoom]
 * @param {boolean} [moderates]
 */
function describeReaders(chat, waitingRoom, moderates) {
  if (chat.sparesModerators) return text(moderates ? "chat.restrictedOthers" : "chat.restricted");
  if (chat.off) return text("chat.off");
  if (!chat.kept) return text("chat.readers.present");
  if (!chat.hidesEarlier || chat.shared) return text("chat.readers.all");
  return text(waitingRoom ? "chat.readers.invitees" : "chat.readers.direct");
}

/** @param {import("./types.js").Client | null} client only the meeting view's client knows the rules */
export function showChatRules(client) {
  const { chat, waitingRoom } = client?.room ?? {};
  byId("chat-readers").textContent = chat ? describeReaders(chat, waitingRoom, client?.can.manageChat) : "";
  setPressed("share-chat", !!chat?.shared);
  setPressed("no-chat", !!chat?.off);
  keepFocus(() => {
    byId("chat-tools").hidden = !chat || !client?.can.manageChat;
    byId("share-chat").hidden = !chat?.hidesEarlier || !chat.kept;
  });
}

/** @param {import("./types.js").Client["room"]} room */
function describeAudience(room) {
  const group = room?.groups?.find(({ id }) => id === room.group);
  if (group) return text("chat.toRoom", { room: group.name });
  return text(room?.groups?.length ? "chat.toMainRoom" : "chat.toAll");
}

/**
 * Disables the input field if the server would refuse the message, and then offers the moderators who would get one.
 * @param {import("./types.js").Client | null} client
 * @param {{id: string, name: string} | null} recipient
 * @param {(person: {id: string, name: string}) => void} whisper
 */
export function showChatField(client, recipient, whisper) {
  const allowed = client?.mayWriteTo?.(recipient?.id) ?? true, list = byId("chat-moderators");
  const offered = allowed ? [] : client?.listModerators?.().filter((m) => client.mayWriteTo?.(m.id)).slice(0, MAX_MODERATORS) ?? [];
  const content = JSON.stringify([allowed, offered.map((m) => [m.id, m.name])]);
  const endPrivate = client?.room?.groups?.length ? "chat.endPrivateHere" : "chat.endPrivate";
  inputById("text").placeholder = !allowed ? text("chat.disabled") : recipient ? text("chat.toOne", recipient) : describeAudience(client?.room);
  byId("end-private").textContent = text(client?.mayWriteTo?.() === false ? "dialog.cancel" : endPrivate);
  if (list.dataset.content === content) return;
  list.dataset.content = content;
  inputById("text").readOnly = inputById("send").disabled = !allowed; // without the focus, further typing would press shortcuts
  list.replaceChildren(...offered.map((m) => button(text("chat.toOne", { name: m.name }), () => whisper(m))));
}
