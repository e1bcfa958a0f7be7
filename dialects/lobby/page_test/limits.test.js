import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { countExcess } from "../page/limits.js";

test("the excess of a text is counted in characters", () => {
  assert.deepEqual(["", "abcd", "abcde", "abc😀", "abcd😀😀"].map((value) => countExcess(value, { maxLength: "4" })), [0, 0, 1, 1, 2]);
  assert.deepEqual(["abcd", "äö", "äöü", "日本語", "a😀"].map((value) => countExcess(value, { maxBytes: "4" })), [0, 0, 1, 2, 1]);
});

test("no field lets the browser cut its text", () => {
  for (const page of ["../page/index.html", "../home/page/index.html"]) {
    assert.doesNotMatch(readFileSync(new URL(page, import.meta.url), "utf8"), /\smaxlength=/, page);
  }
});
