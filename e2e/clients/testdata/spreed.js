// Operates the web client of spreed-webrtc.
/* global probe */

globalThis.adapter = {
  // As on a first visit, the page joins without a name.
  async join(name) {
    // With the probe's slow animation frames, ngAnimate would leave outdated classes, which hide videos.
    const injector = await probe.until(() => globalThis.angular?.element?.(document.body).injector());
    injector.get("$animate").enabled(false);
    await probe.until("body[class*=roomType]");
    await this.rename(name);
  },
  async rename(name) {
    if (!document.querySelector(".withSettings")) await probe.click("[ng-model='layout.settings']");
    await probe.type("#settings [ng-model='user.displayName']", name);
    await probe.click("[ng-click='layout.settings=false']");
  },
  async say(text) {
    await probe.type(".chat.with_pictures textarea", text);
    await probe.click(".chat.with_pictures [ng-click='submit()']");
  },
  chat: () => probe.all(".chat .message").map((e) => e.textContent),
  privateChat: () => probe.all(".chat:not(.with_pictures) .message").map((e) => e.textContent),
  people: () => probe.all(".buddy1").map((e) => e.textContent),
  calls: () => probe.all(".peerLabel").map((e) => e.textContent),
  nameOf: (video) => video.parentElement.querySelector(".peerLabel")?.textContent,
  dialog: () => document.querySelector(".modal-body")?.textContent,
};
