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
    await probe.until(() => document.activeElement?.id === "name");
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
  chat: () => probe.all("#lines > *").map((e) => e.textContent),
  privateChat: () => probe.adapter.chat(),
  people: () => probe.all("#roster > *").map((e) => e.textContent),
  nameOf: (video) => video.closest(".tile")?.querySelector(".name").textContent,
};
