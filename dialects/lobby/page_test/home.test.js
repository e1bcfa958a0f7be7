import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import languages from "../../internal/assets/page/languages.js";

test("the catalogue has every text of the home page's document", () => {
  const html = readFileSync(new URL("../home/page/index.html", import.meta.url), "utf8");
  for (const [, key] of html.matchAll(/data-text="([^"]+)"/g)) assert.ok(`home.${key}` in languages.en, key);
});
