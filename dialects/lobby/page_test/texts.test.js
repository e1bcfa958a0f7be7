import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { languages, pickLanguage, text } from "../page/texts.js";

const placeholders = (s) => [...s.matchAll(/\{\w+\}/g)].map(([name]) => name).sort();

test("every language has every text, with the same placeholders", () => {
  for (const texts of Object.values(languages)) {
    assert.deepEqual(Object.keys(texts), Object.keys(languages.en));
    for (const [key, value] of Object.entries(texts)) assert.deepEqual(placeholders(value), placeholders(languages.en[key]), key);
  }
});

test("the page uses exactly the texts that exist", () => {
  const page = new URL("../page/", import.meta.url);
  const code = readdirSync(page).filter((name) => !name.startsWith("texts-")).map((name) => readFileSync(new URL(name, page), "utf8")).join("\n");
  for (const [, key] of code.matchAll(/(?:\b(?:text|tr)\(|data-(?:text|label|placeholder)=)"([^"]+)"/g)) assert.ok(key in languages.en, key);
  const computed = /\.(audio|video|good|fair|poor)$/;
  assert.deepEqual(Object.keys(languages.en).filter((key) => !computed.test(key) && !code.includes(`"${key}"`)), []);
});

test("the browser's first known language is used", () => {
  assert.equal(pickLanguage(["fr", "DE-ch", "en"]), "de");
  assert.equal(pickLanguage(["fr", "constructor"]), "en");
});

test("a value is inserted unchanged", () => {
  assert.equal(text("tile.you", { name: "$& {name}" }), "$& {name} (you)");
});
