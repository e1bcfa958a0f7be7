import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import de from "../home/page/texts-de.js";
import en from "../home/page/texts-en.js";

test("the home page has every text in both languages, with the same placeholders", () => {
  const placeholders = (texts) => Object.entries(texts).map(([key, value]) => [key, value.match(/\{\w+\}/g)?.sort()]);
  assert.deepEqual(placeholders(de), placeholders(en));
  const html = readFileSync(new URL("../home/page/index.html", import.meta.url), "utf8");
  for (const [, key] of html.matchAll(/data-text="([^"]+)"/g)) assert.ok(key in en, key);
});
