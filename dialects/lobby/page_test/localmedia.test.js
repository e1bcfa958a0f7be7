import assert from "node:assert/strict";
import { test } from "node:test";
import { LocalMedia } from "../page/localmedia.js";

/** A phone's camera. Only the front one can blur. */
class Camera extends EventTarget {
  kind = "video";
  readyState = "live";

  constructor(facingMode = "user") {
    super();
    this.settings = { facingMode };
  }

  getSettings() { return this.settings; }
  getConstraints() { return {}; }
  getCapabilities() { return this.settings.facingMode === "user" ? { backgroundBlur: [false, true] } : {}; }
  async applyConstraints(constraints) { Object.assign(this.settings, constraints); }
  stop() { this.readyState = "ended"; }
}

globalThis.document = new EventTarget();
globalThis.MediaStream = class extends Set {
  getTracks() { return [...this]; }
  addTrack(track) { this.add(track); }
  removeTrack(track) { this.delete(track); }
};

/** Opens the camera in a meeting. The prompt for the microphone is never answered. */
async function openCamera() {
  const getUserMedia = async ({ video }) => (video ? new MediaStream([new Camera(video.facingMode)]) : new Promise(() => {}));
  Object.defineProperty(globalThis, "navigator", { value: { mediaDevices: { getUserMedia } }, configurable: true });
  const media = new LocalMedia(() => ({ can: { idleUplink: true }, mute() {}, republish() {}, connections: () => [] }), 0);
  await media.open({ audio: false, video: true });
  return media;
}

test("the camera stops during a prompt for the microphone", async (t) => {
  t.mock.timers.enable();
  const media = await openCamera();
  media.setMuted("audio", false);
  media.setMuted("video", true);
  await Promise.resolve();
  assert.equal(media.track("video").readyState, "ended");
});

test("a camera that cannot blur stays off until the user turns it on", async () => {
  const media = await openCamera();
  await media.setBlur(true);
  for (let round = 0; round < 2; round++) {
    const front = media.track("video");
    await media.flipCamera();
    front.dispatchEvent(new Event("ended")); // an automatic second attempt is not the user's
    await media.follow([{ kind: "videoinput", deviceId: "rear" }]);
    assert.deepEqual([media.muted.video, media.liveTrack("video")], [true, undefined]);
    assert.equal(media.problems.video.cause, "cannotBlur");
    for (const muted of [false, true, false]) await media.setMuted("video", muted);
    assert.deepEqual([media.facing, media.problems.video], ["environment", undefined]);
    await media.flipCamera();
    assert.ok(media.liveTrack("video").getSettings().backgroundBlur);
  }
});

test("without blur, a flipped camera stays on", async () => {
  const media = await openCamera();
  await media.flipCamera();
  assert.deepEqual([media.muted.video, media.facing], [false, "environment"]);
});
