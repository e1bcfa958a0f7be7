import assert from "node:assert/strict";
import { test } from "node:test";
import { CAPTION_TIME, CaptionLines, MAX_CAPTIONS, readLines } from "../page/captionlines.js";

test("a caption replaces only a recent interim text or its own segment", () => {
  const lines = new CaptionLines(), add = (speaker, segment, final, at = 0) => lines.add({ speaker, segment, final }, at);
  assert.equal(add("Ann", "1", false), -1);
  assert.equal(add("Ben", "2", true), -1);
  assert.equal(add("Ann", "other form", true), 0);
  assert.equal(add("Ben", "3", true), -1);
  assert.equal(add("Ben", "3", false), 2);
  assert.equal(add("Ben", "4", true, CAPTION_TIME), -1);
  for (let i = 1; i <= MAX_CAPTIONS; i++) add("Ann", "n" + i, true);
  assert.equal(add("Ann", "n1", true), 0);
});

test("the pace rises when the text arrives faster than it is read", () => {
  assert.equal(readLines(4, 3, 2000), 3);
  let unread = 0;
  for (let second = 0; second < 600; second++) unread = readLines(unread + 1, 3, 1000);
  assert.ok(unread <= 11, unread);
});
