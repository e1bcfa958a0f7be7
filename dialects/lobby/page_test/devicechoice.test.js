import assert from "node:assert/strict";
import { test } from "node:test";
import { describeProblem, describeScreenFailure } from "../page/deviceproblems.js";
import { LocalMedia } from "../page/localmedia.js";

globalThis.MediaStream = class extends Set {
  getTracks() { return [...this]; }
  addTrack(track) { this.add(track); }
  removeTrack(track) { this.delete(track); }
};

const settle = () => new Promise((resolve) => { setImmediate(resolve); });

/** Simulates two cameras and two microphones, and opens the first or the chosen ones in a meeting. */
async function openDesk(t, chosen = {}, wanted = { audio: true, video: true }) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const all = [["video", "front", "user"], ["video", "rear", "environment"], ["audio", "laptop"], ["audio", "headset"]]
    .map(([kind, id, facingMode]) => ({ kind: kind + "input", deviceId: id, label: id, facingMode }));
  const desk = { absent: new Set(), errors: {}, client: null };
  const list = () => all.filter((d) => !desk.absent.has(d.deviceId));
  const open = ([kind, { deviceId, facingMode }]) => {
    const fits = list().filter((d) => d.kind === kind + "input" && (!deviceId || d.deviceId === deviceId.exact));
    const device = fits.find((d) => d.facingMode === (facingMode?.exact ?? facingMode)) ?? fits[0];
    if (!device) throw new DOMException("", deviceId ? "OverconstrainedError" : "NotFoundError");
    if (desk.errors[device.label]) throw new DOMException("", desk.errors[device.label]);
    return Object.assign(new EventTarget(), {
      kind, label: device.label, readyState: "live", getSettings: () => device, getConstraints: () => ({}), stop() { this.readyState = "ended"; },
    });
  };
  const getUserMedia = async (wish) => new MediaStream(Object.entries(desk.wish = wish).map(open));
  Object.defineProperty(globalThis, "navigator", { value: { mediaDevices: { getUserMedia } }, configurable: true });
  globalThis.document = new EventTarget();
  const media = desk.media = new LocalMedia(() => desk.client, 0);
  Object.assign(media.chosen, chosen);
  await media.open(wanted);
  desk.client = { can: { idleUplink: true }, mute() {}, republish() {}, connections: () => [] };
  media.applyMute("audio");
  media.setDevices(list());

  desk.wait = async () => {
    for (let i = 0; i < 3; i++) {
      await settle();
      t.mock.timers.tick(1000);
    }
  };
  desk.end = (id) => {
    const track = media.stream.getTracks().find((track) => track.label === id && track.readyState === "live");
    track?.stop();
    track?.dispatchEvent(new Event("ended"));
  };
  desk.plug = (id, on) => {
    desk.absent[on ? "delete" : "add"](id);
    if (!on) desk.end(id);
    return media.follow(list());
  };
  desk.hide = (hidden) => {
    document.hidden = hidden;
    document.dispatchEvent(new Event("visibilitychange"));
    return desk.wait();
  };
  desk.sent = () => media.stream.getTracks().filter((track) => track.enabled && track.readyState === "live").map((track) => track.label).sort().join();
  return desk;
}

test("no camera replaces one that the user has not chosen by name", async (t) => {
  const { plug, sent, media } = await openDesk(t);
  await plug("front", false);
  await media.setMuted("video", false);
  assert.deepEqual([sent(), media.problems.video], ["laptop", { cause: "unplugged", name: "front" }]);
});

test("no camera replaces another while the page waits for the server", async (t) => {
  const desk = await openDesk(t, { video: "rear" });
  desk.client = null;
  await desk.plug("rear", false);
  assert.equal(desk.sent(), "laptop");
});

test("no camera replaces a remembered one that was unplugged before its first use in the meeting", async (t) => {
  const { plug, sent, media } = await openDesk(t, { video: "rear" }, { audio: true, video: false });
  await plug("rear", false);
  await media.setMuted("video", false);
  assert.equal(sent(), "laptop");
});

test("the preview follows the remembered camera", async (t) => {
  const desk = await openDesk(t, { video: "rear" });
  desk.client = null;
  await desk.media.close();
  await desk.media.open({ audio: false, video: true });
  await desk.plug("rear", false);
  assert.equal(desk.sent(), "front");
  await desk.plug("rear", true);
  assert.equal(desk.sent(), "rear");
});

test("a camera that was unplugged in the background stays off", async (t) => {
  const { plug, hide, sent, media } = await openDesk(t, { video: "rear" });
  await hide(true);
  await plug("rear", false);
  await plug("rear", true);
  await hide(false);
  assert.deepEqual([sent(), media.problems.video.cause], ["laptop", "ready"]);
});

test("the return from the background opens only the same devices, and only those that are on", async (t) => {
  const desk = await openDesk(t, { video: "rear" });
  for (const [errors, sent] of [[{}, "rear"], [{ rear: "NotReadableError" }, ""]]) {
    await desk.media.setMuted("audio", true);
    await desk.hide(true);
    desk.errors = { rear: "NotReadableError", laptop: "NotReadableError" };
    for (const id of ["rear", "laptop"]) desk.end(id);
    await desk.wait();
    desk.errors = errors;
    await desk.hide(false);
    assert.equal(desk.sent(), sent);
  }
});

test("a failed flip does not return to the previous camera", async (t) => {
  const desk = await openDesk(t);
  desk.errors.rear = "NotReadableError";
  await desk.media.flipCamera();
  await desk.media.setMuted("video", false);
  assert.deepEqual([desk.sent(), desk.wish.video.facingMode], ["laptop", { exact: "environment" }]);
  assert.match(describeProblem("video", desk.media.problems.video), /^The camera could not be started/);
});

test("a microphone that another program has taken is not replaced", async (t) => {
  const desk = await openDesk(t, { audio: "headset" });
  desk.errors.headset = "NotReadableError";
  desk.end("headset");
  await desk.wait();
  assert.deepEqual([desk.sent(), desk.media.problems.audio], ["front", { cause: "busy", name: "headset" }]);
});

test("an unplugged microphone falls back although it seems busy at first", async (t) => {
  const desk = await openDesk(t, { audio: "headset" });
  desk.errors.headset = "NotReadableError";
  desk.end("headset");
  await settle();
  desk.plug("headset", false);
  await desk.wait();
  assert.equal(desk.sent(), "front,laptop");
});

test("a muted microphone stays muted through every switch", async (t) => {
  const { plug, sent, media } = await openDesk(t, { audio: "headset" });
  await media.setMuted("audio", true);
  for (const [change, open] of [[() => plug("headset", false), "laptop"], [() => plug("headset", true), "headset"], [() => media.choose("audio", "laptop"), "laptop"]]) {
    await change();
    assert.deepEqual([sent(), media.liveTrack("audio").label], ["front", open]);
  }
});

test("a permission ends the message, and starts nothing", async (t) => {
  const desk = await openDesk(t, {}, { audio: false, video: false });
  desk.errors.front = "NotAllowedError";
  await desk.media.setMuted("video", false);
  desk.errors = {};
  await desk.plug("headset", false);
  assert.equal(desk.media.problems.video.cause, "blocked");
  await desk.media.notePermission("video");
  assert.deepEqual([desk.sent(), desk.media.problems.video.cause], ["", "ready"]);
});

test("only a closed dialog for the screen has no message", async (t) => {
  await openDesk(t);
  const describe = (name, message = "") => describeScreenFailure(new DOMException(message, name));
  assert.equal(describe("NotAllowedError", "The request is not allowed by the user agent or the platform in the current context."), "");
  assert.match(describe("NotAllowedError", "Permission denied by system"), /privacy settings/);
  assert.match(describe("NotReadableError"), /Try again/);
});
