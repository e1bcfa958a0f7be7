// Operates OpenTalk's web frontend 1.0 to 2.8.
/* global probe */

globalThis.config = {
  controller: `${location.host}/k3k`,
  insecure: true,
  baseUrl: location.origin,
  userSurveyUrl: "",
  beta: { isBeta: false },
  oidcConfig: { authority: location.origin, clientId: "Frontend", scope: "openid", redirectPath: "/auth/callback" },
  features: { debriefing: true, home: true, muteUsers: true, resetHandraises: true },
  videoBackgrounds: [],
};

const connectionError = /It was not possible to establish a connection|Ups, something went wrong/;
const olderLabels = { "Start Timer": "Create Timer", "End timer": "Stop timer" };
const chatField = "[name=message]";

// An early frontend 2.x may undo a click on a device that precedes its media connection.
let isMediaConnecting = false;
let lastSocketAt = 0;
let signalling;
globalThis.WebSocket = class extends WebSocket {
  constructor(url, protocols) {
    super(url, protocols);
    lastSocketAt = Date.now();
    if (String(url).endsWith("/signaling")) signalling = this;
    this.addEventListener("message", ({ data }) => {
      if (typeof data !== "string" && isMediaConnecting) setTimeout(() => (isMediaConnecting = false), 500);
      else if (data.includes?.("microphone_restriction_state")) isMediaConnecting = true;
    });
  }
};

/** Clicks a button of the toolbar. Early versions ignore a click without a count. @param {string} name */
const press = async (name) => {
  await probe.until(() => probe.resetsDevices || !isMediaConnecting);
  const button = await probe.until(`[data-testid=toolbar${name}Button]:not([disabled], [aria-disabled=true])`);
  button.dispatchEvent(new MouseEvent("click", { bubbles: true, detail: 1 }));
};

// With probe.owner, the page requests its tickets as that user. This needs no identity provider.
const fetchAsGuest = fetch;
globalThis.fetch = (url, options) => {
  if (probe.owner && localStorage.access_token) { // the dashboard
    const request = new Request(url, options);
    request.headers.set("Authorization", `Bearer ${probe.owner}`);
    return fetchAsGuest(request);
  }
  if (!probe.owner || !String(url).endsWith("/start_invited")) return fetchAsGuest(url, options);
  const headers = { "Content-Type": "application/json", Authorization: `Bearer ${probe.owner}` };
  return fetchAsGuest(String(url).replace("_invited", ""), { ...options, headers });
};

let joinedField; // the chat field at the time when the devices were turned on; a rejoin replaces it

const startDevices = async () => {
  joinedField = await probe.until(chatField);
  await press("Video");
  await probe.until(() => probe.all("video").some((v) => v.srcObject && !probe.adapter.nameOf(v)));
  await press("Audio");
};

/** Turns the devices on after a rejoin, as the user must. */
const restoreDevices = () => {
  if (joinedField?.isConnected === false && document.querySelector(chatField) && !probe.adapter.dialog()) void startDevices();
};

const readNotifications = new WeakSet();

globalThis.adapter = {
  press,
  /** @param {string} selector */
  click: (selector) => probe.click(selector),
  /** @param {string} selector */
  waitFor: (selector) => probe.until(selector),
  /** @param {string} selector */
  waitForNone: (selector) => probe.until(() => !document.querySelector(selector)),
  /** Sends a message for which the page has no button. @param {string} message */
  signal: (message) => signalling.send(message),
  /** Fills in an event's streaming target, except for its endpoint. @param {string} key */
  async draftLivestream(key) {
    await probe.click("[name='streaming.enabled']");
    const fields = { kind: "custom", name: "Council", publicUrl: "https://video.example.org/council", streamingKey: key };
    for (const [name, value] of Object.entries(fields)) await probe.type(`[name='streaming.streamingTarget.${name}']`, value);
  },
  /** @param {string} url */
  async saveEndpoint(url) {
    await probe.type("[name='streaming.streamingTarget.streamingEndpoint']", url);
    await probe.click("form button[type=submit]");
  },
  logOut: () => localStorage.clear(),
  /** After a change of room, frontend 2.8 may replace its media connection several times, which turns the devices off. */
  awaitLastSocket: () => probe.until(() => Date.now() - lastSocketAt > 2000),
  /** Returns from a breakout room. While media connects, a dialog has a button with the same label, which hangs up. */
  async leaveGroup() {
    const findButton = () => probe.all("button").findLast((e) => e.textContent.trim() === "Leave Room");
    (await probe.until(() => !findButton()?.closest(".MuiDialog-root") && findButton())).click();
  },
  /** Waits for a notification that no earlier call has found. @param {string} text */
  async notifies(text) {
    const isNew = (e) => !readNotifications.has(e) && e.textContent.includes(text);
    readNotifications.add(await probe.until(() => probe.all(".notistack-Snackbar").find(isNew)));
  },
  /** @param {string} term */
  search: (term) => probe.type("[data-testid=chat] :is(input, textarea)", term),
  /** Scrolls the chat up until it shows a text. @param {string} text */
  scrollsTo: (text) => probe.until(() => {
    for (let e = document.querySelector("[data-testid=combined-messages]"); e; e = e.parentElement) e.scrollTop = 0;
    return document.body.textContent.includes(text);
  }),
  /** Fills in the form for a new poll. @param {string} topic */
  async draftPoll(topic) {
    await probe.type("[name=topic]", topic);
    for (const [i, choice] of ["soup", "pizza"].entries()) {
      await probe.adapter.choose("Add Answer");
      (await probe.type(`[name="choices.${i}"]`, choice)).dispatchEvent(new FocusEvent("focusout", { bubbles: true }));
    }
  },
  /** Opens the first tile in its own tab, and waits until it plays there. */
  async popOut() {
    const open = globalThis.open;
    const opened = new Promise((resolve) => (globalThis.open = (url) => resolve(open(url))));
    (await probe.until("[data-testid=ParticipantWindow] video")).dispatchEvent(new MouseEvent("mouseover", { bubbles: true }));
    await probe.adapter.choose("Open in new tab");
    const tab = await opened;
    globalThis.open = open;
    await probe.until(() => tab.document.querySelector("video")?.getVideoPlaybackQuality().totalVideoFrames > 4);
    tab.close();
  },
  /** Stores tokens that the page takes for a login. They never reach the server. */
  logIn() {
    const now = Math.floor(Date.now() / 1000);
    localStorage.access_token = localStorage.refresh_token = `e30.${btoa(JSON.stringify({ iat: now, exp: now + 3600 }))}.`;
  },
  /** Clicks a control, and loads the URL that it opens. @param {string} label */
  async download(label) {
    const loaded = new Promise((resolve) => {
      URL.createObjectURL = (blob) => resolve(new Response(blob)) ?? "about:blank"; // before 2.8, the page loads the file itself
      globalThis.navigation.onnavigate = (e) => {
        e.preventDefault();
        resolve(fetchAsGuest(e.destination.url));
      };
    });
    await probe.adapter.choose(label);
    const response = await loaded;
    if (!response.ok || (await response.blob()).size < 1000) throw new Error(`no recording: status ${response.status}`);
  },
  /** Clicks the last control with one of the labels, which "|" separates. @param {string} label */
  async choose(label) {
    const labels = [...label.split("|"), olderLabels[label] ?? label];
    const matches = (e) => !e.closest("[disabled], [aria-disabled=true]") && [e.innerText.trim(), e.lastElementChild?.textContent, e.firstChild?.textContent, e.ariaLabel].some((text) => labels.includes(text));
    (await probe.until(() => probe.all("button, [role=menuitem], [role=tab] span").findLast(matches))).click();
  },
  /** @param {string} text */
  shows: (text) => probe.until(() => probe.adapter.chat() && document.body.textContent.includes(text)),
  /** Submits a name in the open dialog. @param {string} name */
  submitName: async (name) => (await probe.type("[role=dialog] input[name=name]", name)).form.requestSubmit(),
  async join(name) {
    const field = await probe.type("input[name=name]", name);
    if (probe.values.password) await probe.type("input[name=password]", probe.values.password);
    await probe.until("button[type=submit]:not([disabled])");
    field.form.requestSubmit();
    await probe.until(chatField);
    if (!probe.muted) await startDevices();
  },
  say: async (text) => (await probe.type(chatField, text)).form.requestSubmit(),
  /** @param {string} choice */
  async vote(choice) {
    const label = await probe.until(() => probe.all("fieldset label").find((e) => e.textContent.includes(choice)));
    const form = label.closest("form");
    label.click();
    (await probe.until(() => form.querySelector("button[type=submit]:not([disabled])"))).click();
  },
  closePoll: () => probe.adapter.choose("Close dialog"),
  share: () => press(document.querySelector("[data-testid=toolbarShareScreenButton]") ? "ShareScreen" : "BlurScreen"),
  failToShare: () => probe.until("[data-testid=toolbarShareScreenButton]:is([disabled], [aria-disabled=true])"),
  shareWhenAllowed: () => press("ShareScreen"),
  clickMicrophone: () => press("Audio"),
  isMicrophoneOff: () => document.querySelector("[aria-label='Turn On Audio']"),
  resumeCamera: () => press("Video"),
  refresh() {
    if (probe.resetsDevices) restoreDevices();
    // The page shows a presenter's camera only while the mouse moves over the screen. Older versions misspell the ID.
    document.querySelector("[data-testid$=reenShareVideo]")?.dispatchEvent(new MouseEvent("mousemove", { bubbles: true }));
  },
  chat() {
    const lines = probe.all("li");
    for (let e = lines.at(-1); e; e = e.parentElement) e.scrollTop = e.scrollHeight; // the page renders only visible lines
    return lines.map((e) => e.textContent);
  },
  /** Opens the list of conversations, which displays the last line of each. */
  async privateChat() {
    await this.choose("Messages");
    return probe.all("[role=tabpanel] .MuiListItemText-root").map((e) => e.textContent);
  },
  people: () => probe.all("[data-testid=ParticipantWindow] [data-testid=nameTile]").map((e) => e.textContent),
  nameOf: (video) => video.closest("[data-testid=ParticipantWindow]")?.querySelector("[data-testid=nameTile]")?.textContent,
  dialog: () => document.querySelector("[role=dialog]")?.textContent ?? connectionError.exec(document.body.textContent)?.[0],
};
