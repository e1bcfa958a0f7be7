// Operates the web client of spreed-webrtc.
/* global probe */

/** @param {string} text */
const awaitChat = (text) => probe.until(() => probe.adapter.chat().some((line) => line.includes(text)));

/** Starts a screen share, or restarts it. This replaces the browser extension with which the page picks a screen. */
const shareScreen = async () => {
  globalThis.angular.element(document.body).injector().get("screensharing").prepare = async () => ({ chromeMediaSource: "desktop" });
  const button = await probe.until(".btn-screenshare:not(.ng-hide)");
  button.disabled = false;
  if (button.matches(".active")) button.click();
  await probe.click(".btn-screenshare:not(.active)");
};

globalThis.adapter = {
  // As on a first visit, the page joins without a name.
  async join(name) {
    // With the probe's slow animation frames, ngAnimate would leave outdated classes, which hide videos.
    const injector = await probe.until(() => globalThis.angular?.element?.(document.body).injector());
    injector.get("$animate").enabled(false);
    if (probe.values.pin && (await probe.until(".modal input, body[class*=roomType]")).matches("input")) {
      await probe.type(".modal input", probe.values.pin);
      await probe.click(".modal .btn-primary");
    }
    await probe.until("body[class*=roomType]");
    await this.rename(name);
  },
  async rename(name) {
    if (!document.querySelector(".withSettings")) await probe.click("[ng-model='layout.settings']");
    await probe.type("#settings [ng-model='user.displayName']", name);
    await probe.click("[ng-click='layout.settings=false']");
  },
  // On a first visit, the page can open its settings again after the join.
  uncover: () => document.querySelector(".withSettings [ng-click='layout.settings=false']")?.click(),
  async say(text) {
    await probe.type(".chat.with_pictures textarea", text);
    await probe.click(".chat.with_pictures [ng-click='submit()']");
  },
  async failToShare() {
    await shareScreen();
    await awaitChat("not allowed to share your screen");
  },
  async shareWhenAllowed() {
    await awaitChat("You can share your screen now");
    await shareScreen();
  },
  startScreen: shareScreen,
  async resumeMicrophone() {
    await awaitChat("wait three seconds");
    await this.pauseMicrophone();
  },
  clickMicrophone: () => probe.click(".btn-mutemicrophone"),
  pauseMicrophone: probe.pauseMicrophone,
  isMicrophoneOff: () => document.querySelector(".btn-mutemicrophone.active"),
  async startCall(name) {
    const buddy = await probe.until(() => probe.all(".buddy").find((e) => e.textContent.includes(name)));
    buddy.dispatchEvent(new MouseEvent("mouseover", { bubbles: true }));
    await probe.click(".buddy [data-action=call]");
  },
  async resumeCamera() {
    await awaitChat("send /camera on");
    await this.say("/camera on");
  },
  chat: () => probe.all(".chat .message").map((e) => e.textContent),
  privateChat: () => probe.all(".chat:not(.with_pictures) .message").map((e) => e.textContent),
  people: () => probe.all(".buddy1").map((e) => e.textContent),
  calls: () => probe.all(".peerLabel").map((e) => e.textContent),
  nameOf: (video) => video.parentElement.querySelector(".peerLabel")?.textContent,
  dialog: () => document.querySelector(".modal-body")?.textContent,
};
