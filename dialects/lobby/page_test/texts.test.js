import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { pickLanguage } from "../../internal/assets/page/catalog.js";
import languages from "../../internal/assets/page/languages.js";
import { text } from "../page/texts.js";

const keys = Object.keys(languages.en).filter((key) => key.startsWith("page.")).map((key) => key.slice("page.".length));

test("the page uses exactly the texts that exist", () => {
  const page = new URL("../page/", import.meta.url);
  const code = readdirSync(page).map((name) => readFileSync(new URL(name, page), "utf8")).join("\n");
  for (const [, key] of code.matchAll(/(?:\b(?:text|tr)\(|data-(?:text|label|placeholder)=)"([^"]+)"/g)) assert.ok(keys.includes(key), key);
  const computed = /\.(audio|video|good|fair|poor)$/;
  assert.deepEqual(keys.filter((key) => !computed.test(key) && !code.includes(`"${key}"`)), []);
});

test("the browser's first known language is used", () => {
  assert.equal(pickLanguage(["fr", "DE-ch", "en"]), "de");
  assert.equal(pickLanguage(["fr", "constructor"]), "en");
});

test("a value is inserted unchanged", () => {
  assert.equal(text("tile.you", { name: "$& {name}" }), "$& {name} (you)");
});
