import assert from "node:assert/strict";
import { test } from "node:test";
import "./dom.js";

globalThis.window = { navigator: { languages: ["de"] } };
document.querySelectorAll = () => [];
const { translateNotice } = await import("../page/noticetexts.js");
const { addLink, checkLinks, drawLinks } = await import("../page/recordinglinks.js");
const { formatTime } = await import("../page/texts.js");

test("a restart warning lasts, and names a time of day", (t) => {
  t.mock.method(Date, "now", () => 0);
  for (const [delay, part] of [[0, "gleich neu"], [30000, "gleich neu"], [60000, "gegen " + formatTime(new Date(60000))]]) {
    const value = { kind: "notice.restart", args: { at: { text: new Date(delay).toISOString() } } };
    const { message, shows } = translateNotice({ text: "", value });
    assert.ok(message.includes(part), message);
    assert.equal(shows, "restart");
  }
});

test("a notice without a kind keeps its text", () => {
  assert.deepEqual(translateNotice({ text: "The recording continues." }), { message: "The recording continues." });
});

test("the kind decides, whatever the English text", () => {
  const value = { kind: "notice.recorder.stopped", args: { reason: { kind: "notice.reason.nodeFailed" } } };
  const { message, shows } = translateNotice({ text: "The recording continues.", value });
  assert.match(message, /gestoppt: .*ausgefallen/);
  assert.equal(shows, "capture");
  assert.deepEqual(translateNotice({ text: "From a later release.", value: { kind: "notice.unknown" } }), { message: "From a later release." });
});

test("a link shows the result of its own recording", async (t) => {
  const results = [{ state: "aborted" }, { state: "failed" }, { state: "failed", retrying: true }, { state: "failed", file: {} }, { state: "active" }];
  t.mock.method(globalThis, "fetch", async (url) => Response.json(results[url.split("/")[4]]));
  const minutes = [0, 1, 1, 2, 3];
  t.mock.method(Date, "now", () => minutes.shift() * 60000);
  for (const i of results.keys()) addLink(`https://meet.example/recordings/${i}/#key=k`, "r");
  Date.now.mock.restore();
  assert.equal(await checkLinks(), true);
  assert.deepEqual(drawLinks("r").map((e) => (e.href ? e.firstChild.split(" ")[0] : "")), ["", "Unvollständige", "Unvollständige", "Aufzeichnung"]);
  results[4] = { state: "complete", file: {} };
  assert.equal(await checkLinks(), false);
});
