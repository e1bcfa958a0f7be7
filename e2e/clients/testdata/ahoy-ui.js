// Operates ahoy-ui.
/* global probe */

probe.redirectWebSockets("/ahoy/");

globalThis.adapter = {
  async join(name) {
    await probe.type("[ng-model=name]", name);
    await probe.type("[ng-model=room]", probe.room);
    await probe.click("form button");
    await probe.until(() => document.querySelector("#localVideo")?.srcObject);
    await probe.click("[ng-click='next()']");
    await probe.until("#messageText");
  },
  clickMicrophone: () => probe.click("[ng-click='toggleMuteMic()']:not(.ng-hide)"),
  pauseMicrophone: probe.pauseMicrophone,
  isMicrophoneOff: () => document.querySelector("[ng-click='toggleMuteMic()'].btn-success"),
  hasMuteIcon: (name) => probe.all("[ng-hide='!member.micMuted']:not(.ng-hide)").some((e) => probe.adapter.nameOf(e)?.includes(name)),
  say: async (text) => (await probe.type("#messageText", text)).form.requestSubmit(),
  chat: () => probe.all("#chatMessages > div").map((e) => e.textContent),
  nameOf: (video) => video.closest("[id^=video_box]")?.querySelector("p").textContent,
  dialog: () => document.querySelector(".modal-body")?.textContent,
};
