import assert from "node:assert/strict";
import { test } from "node:test";
import languages from "../../internal/assets/page/languages.js";

languages.pl = { "notice.remote": "> {{.notice}}", "notice.when.seconds": { one: "one", few: "few", other: "other" } };
globalThis.window = { navigator: { languages: ["constructor", "pl-PL@posix", "de"] } };
const { formatNotice, locale, textsOf } = await import("../../internal/assets/page/catalog.js");

test("a language has its own plural rules, and falls back to English", () => {
  const text = textsOf("notice.when.");
  assert.equal(locale, "pl-PL");
  assert.deepEqual([1, 22, 5].map((count) => text("seconds", { count })), ["one", "few", "other"]);
  assert.deepEqual([1, 22].map((count) => text("minutes", { count })), ["in a minute", "in 22 minutes"]);
});

test("a notice has lists, other notices and users' text", () => {
  const items = [{ kind: "notice.quoted", args: { text: { text: "$& {{.text}}" } } }, { kind: "future", text: "new" }];
  assert.equal(formatNotice({ kind: "notice.remote", args: { notice: { kind: "notice.list.and", items } } }), '> "$& {{.text}}" and new');
});

test("a notice that the page does not know in full has no text", () => {
  const unknown = [undefined, { text: "old" }, { kind: "future" }, { kind: "constructor" }, { kind: "notice.remote" }];
  for (const notice of [...unknown, { kind: "notice.remote", args: { notice: { kind: "future" } } }]) assert.equal(formatNotice(notice), undefined);
});
