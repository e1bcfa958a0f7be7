// Operates the lobby's meeting view.
/* global probe */

/** Chooses an action in a participant's menu. @param {string} name @param {string} label */
const act = async (name, label) => {
  await probe.click("#tab-people");
  await probe.click(`#roster button[aria-label*="${name}"]`);
  (await probe.until(() => probe.all("#person-actions button").find((e) => e.textContent === label))).click();
};

globalThis.adapter = {
  async join(name) {
    await probe.until(() => ["name", "enter"].includes(document.activeElement?.id));
    await probe.type("#name", name);
    await probe.click("#enter");
    await probe.until("#tiles .tile");
    await probe.click("#show-people");
  },
  say: async (text) => (await probe.type("#text", text)).form.requestSubmit(),
  async whisper(name) {
    await act(name, "Send a private message");
    await this.say(`only for ${name}`);
    await probe.click("#end-private");
  },
  mute: () => probe.click("#mute-audio"),
  kick: (name) => act(name, "Remove from the meeting"),
  click: (selector) => probe.click(selector),
  setWaits: (who) => probe.type("#waits", who),
  allowScreen: (name) => act(name, "Allow screen sharing"),
  disallowScreen: (name) => act(name, "Disallow screen sharing"),
  stopCamera: (name) => act(name, "Turn camera off"),
  muteOther: (name) => act(name, "Mute"),
  stopScreen: (name) => act(name, "Stop the screen share"),
  async clearChat() {
    await probe.click("#clear-chat");
    await probe.click("dialog[open] .danger");
  },
  startScreen: () => probe.click("#share[aria-pressed=false]"),
  resumeMicrophone: () => probe.click("#mute-audio[aria-pressed=true]"),
  resumeCamera: () => probe.click("#mute-video[aria-pressed=true]"),
  async failToShare() {
    await probe.click("#share");
    await probe.until(() => document.querySelector("#status-toast")?.textContent.includes("only if a moderator allows it"));
  },
  shareWhenAllowed: () => probe.click("#share[aria-disabled=false]"),
  chat: () => probe.all("#lines > *").map((e) => e.textContent),
  privateChat: () => probe.adapter.chat(),
  people: () => probe.all("#roster > *").map((e) => e.textContent),
  nameOf: (video) => video.closest(".tile")?.querySelector(".name").textContent,
};
