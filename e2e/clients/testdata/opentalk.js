// Operates OpenTalk's web frontend 1.x as a guest.
/* global probe */

globalThis.config = {
  controller: `${location.host}/k3k`,
  insecure: true,
  baseUrl: location.origin,
  userSurveyUrl: "",
  beta: { isBeta: false },
  oidcConfig: { authority: location.origin, clientId: "Frontend", scope: "openid", redirectPath: "/auth/callback" },
  features: {},
  videoBackgrounds: [],
};

const chatField = "[name=message]";

/** Clicks a button of the toolbar. Early versions ignore a click without a count. @param {string} name */
const press = async (name) => {
  const button = await probe.until(`[data-testid=toolbar${name}Button]:not([disabled])`);
  button.dispatchEvent(new MouseEvent("click", { bubbles: true, detail: 1 }));
};

globalThis.adapter = {
  async join(name) {
    const field = await probe.type("input[name=name]", name);
    if (probe.values.password) await probe.type("input[name=password]", probe.values.password);
    await probe.until("button[type=submit]:not([disabled])");
    field.form.requestSubmit();
    await probe.until(chatField);
    await press("Video");
    await probe.until(() => probe.all("video").some((v) => v.srcObject && !probe.adapter.nameOf(v)));
    await press("Audio");
  },
  say: async (text) => (await probe.type(chatField, text)).form.requestSubmit(),
  share: () => press("BlurScreen"),
  // The page shows a presenter's camera only while the mouse moves over the screen. The ID is spelled as in the page.
  refresh: () => document.querySelector("[data-testid=participantSreenShareVideo]")?.dispatchEvent(new MouseEvent("mousemove", { bubbles: true })),
  chat() {
    const lines = probe.all("li");
    for (let e = lines.at(-1); e; e = e.parentElement) e.scrollTop = e.scrollHeight; // the page renders only visible lines
    return lines.map((e) => e.textContent);
  },
  nameOf: (video) => video.closest("[data-testid=ParticipantWindow]")?.querySelector("[data-testid=nameTile]")?.textContent,
  dialog: () => document.querySelector("[role=dialog]")?.textContent,
};
