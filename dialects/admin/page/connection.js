// Signs in, reads the event stream, and marks the page as stale while the node is silent.

import { showProblem } from "./actions.js";
import { call, cleanKey, hasKey, send, setKey } from "./api.js";
import { markStale, syncControls } from "./controls.js";
import { note } from "./log.js";
import { formatMoment } from "./nodes-text.js";
import { applyEvent, clearSite, startSnapshot } from "./site.js";
import { byId } from "./table.js";
import { dropDeferred } from "./update.js";

/** @import {Failure} from "./api.js" */

// All in ms. The node sends an event every second.
const maxSilence = 3500;
const abandonAfter = 8000; // a connection over a cut network does not fail by itself
const checkInterval = 250;
const suspendedAfter = 1500; // a check that is this late shows that the browser has paused the page
const resumeTime = 1500; // for the events that a paused page has not read yet
const versionTimeout = 4000;
const maxRetryDelay = 2000;

/** Emits "live" when the data becomes current, and "locked" when the key is removed. */
export const connection = new EventTarget();

let session = new AbortController(); // ends with the key
let attempt = new AbortController();
let ready = false; // the current stream has sent all rooms
let awaitsStream = false; // the node has responded to this attempt, but its stream has sent nothing
let lastContact = 0; // the time of day
let lastData = 0, lastCheck = 0, judgeFrom = 0; // by the monotonic clock

export const isLive = () => document.body.dataset.state === "open" && !document.body.hasAttribute("data-stale");

/**
 * @param {string} id
 * @param {string} text
 */
function setText(id, text, className = "") {
  if (byId(id).textContent !== text) Object.assign(byId(id), { textContent: text, className }); // a screen reader repeats each change
}

/** @param {string} reason */
function showStale(reason) {
  if (isLive()) note("the connection to the node is lost");
  markStale(document.body, true);
  const age = lastContact ? ` Last contact: ${formatMoment(lastContact)}. The page is stale, and its actions are disabled.` : "";
  setText("stale", `${reason}${age} Retrying…`);
  setText("state", lastContact ? "stale" : "not connected", "bad");
  setText("health", "");
}

/**
 * Leaves the views that poll usable, because the node responds to requests.
 * @param {string} reason
 */
function showMissingStream(reason) {
  setText("stale", `The list of rooms and the events are missing: ${reason}. Retrying…`);
  if (byId("state").textContent === "no events") return;
  clearSite();
  markStale(document.body, false);
  setText("state", "no events", "bad");
  connection.dispatchEvent(new Event("live"));
}

function showLive() {
  if (byId("state").textContent === "live") return;
  if (document.body.hasAttribute("data-stale")) {
    note("the node responds again");
    showProblem("");
  }
  markStale(document.body, false);
  setText("stale", "");
  setText("state", "live", "good");
  connection.dispatchEvent(new Event("live"));
}

/** @param {string} refusal */
function lock(refusal) {
  session.abort();
  attempt.abort();
  setKey("");
  lastContact = 0;
  document.body.dataset.state = "locked";
  markStale(document.body, false);
  clearSite();
  connection.dispatchEvent(new Event("locked"));
  dropDeferred();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  for (const form of document.forms) form.reset();
  for (const box of document.querySelectorAll("[data-private]")) box.replaceChildren();
  for (const id of ["sign-out", "read-only", "failure"]) byId(id).hidden = true;
  setText("stale", "");
  setText("state", "locked");
  byId("refused").textContent = refusal;
  byId("login").hidden = false;
  byId("key").focus();
}

/** @param {{version: string, node?: string, read_only?: boolean}} about */
function unlock({ version, node, read_only: readOnly = false }) {
  setText("version", node ? `${version} on ${node}` : version);
  byId("login").hidden = true;
  byId("key").value = byId("refused").textContent = "";
  byId("sign-out").hidden = !hasKey();
  byId("read-only").hidden = !readOnly;
  document.body.toggleAttribute("data-read-only", readOnly);
  syncControls();
  if (document.body.dataset.state !== "open") document.body.dataset.state = "open";
}

/** @param {string} block one server-sent event */
function readEvent(block) {
  const kind = /^event: (.*)/m.exec(block)?.[1], data = /^data: ([^\n]*)/m.exec(block)?.[1];
  if (kind && data) applyEvent(kind, JSON.parse(data));
  if (kind === "ready") ready = true;
}

/**
 * Reads the event stream until it ends. EventSource cannot send a key.
 * @param {AbortSignal} signal
 */
async function readEvents(signal) {
  const { body } = await send("GET", "events?unlisted=true&overview=true", undefined, signal);
  const reader = /** @type {NonNullable<typeof body>} */ (body).pipeThrough(new TextDecoderStream()).getReader();
  startSnapshot();
  for (let rest = ""; ;) {
    const { value, done } = await reader.read();
    if (done || signal.aborted) return;
    awaitsStream = false;
    lastData = performance.now();
    lastContact = Date.now();
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop() ?? "";
    blocks.forEach(readEvent);
    if (ready) showLive();
  }
}

/** @returns {Promise<Failure | undefined>} */
async function connectOnce() {
  const own = attempt = new AbortController();
  ready = awaitsStream = false;
  lastData = performance.now();
  try {
    const about = await (await call("GET", "version", undefined, own.signal, versionTimeout)).json();
    lastData = performance.now();
    awaitsStream = true;
    unlock(about);
    await readEvents(own.signal);
    return undefined;
  } catch (error) {
    return /** @type {Failure} */ (error);
  } finally {
    own.abort();
  }
}

/** @param {Failure | undefined} failure of an attempt */
function showFailure(failure) {
  if (awaitsStream && failure?.name === "AbortError") return; // checkSilence has reported it
  if (awaitsStream && failure?.status === 429) showMissingStream(failure.message);
  else showStale(failure?.status ? `Cannot connect to the node: ${failure.message}.` : "The node does not respond.");
}

/** Stays connected until the key is refused or removed. */
export async function connect() {
  session.abort();
  attempt.abort();
  const { signal } = session = new AbortController();
  for (let delay = 250; !signal.aborted; delay = Math.min(2 * delay, maxRetryDelay)) {
    const failure = await connectOnce();
    if (signal.aborted) return;
    if (failure?.status === 401) return lock(hasKey() ? failure.message : "");
    if (ready) delay = 250;
    showFailure(failure);
    await new Promise((resolve) => setTimeout(resolve, delay));
  }
}

function checkSilence() {
  const now = performance.now(), wasPaused = now - lastCheck > suspendedAfter;
  lastCheck = now;
  if (wasPaused) judgeFrom = now + resumeTime;
  if (now < judgeFrom || attempt.signal.aborted || now - lastData <= maxSilence) return;
  if (awaitsStream) showMissingStream("the node responds, but its event stream does not arrive, as behind a proxy that buffers responses");
  else showStale("The node does not respond.");
  if (now - lastData > abandonAfter) attempt.abort();
}

byId("login").onsubmit = (e) => {
  e.preventDefault();
  const key = cleanKey(byId("key").value);
  byId("refused").textContent = key ? "" : "This is not an admin key. A key has only ASCII characters.";
  if (!key) return;
  setKey(key);
  connect();
};
byId("sign-out").onclick = () => {
  lock("");
  location.hash = "";
};
setInterval(checkSilence, checkInterval);
