import assert from "node:assert/strict";
import { test } from "node:test";
import { TabState } from "../page/tabstate.js";

/** Simulates the successive pages of one tab. Each page has a text. */
function openTab(t) {
  const items = new Map(), tab = { items, now: 1e12, unload() {} };
  const storage = { getItem: (k) => items.get(k) ?? null, setItem: (k, v) => items.set(k, v), removeItem: (k) => items.delete(k) };
  Object.defineProperty(globalThis, "sessionStorage", { value: storage, configurable: true });
  globalThis.addEventListener = (_, listener) => { tab.unload = listener; };
  t.mock.method(Date, "now", () => tab.now);
  const entries = t.mock.method(performance, "getEntriesByType");
  tab.load = (type, delay = 0) => {
    tab.unload();
    tab.now += delay;
    entries.mock.mockImplementation(() => [{ type }]);
    const page = { owner: "", text: "" };
    page.state = new TabState({ chat: { save: () => page.text, restore: (text) => { page.text = text; } } }, () => page.owner);
    page.join = (owner) => {
      page.owner = owner;
      page.state.restore();
      return page.text;
    };
    return page;
  };
  tab.first = Object.assign(tab.load("navigate"), { owner: "Ann", text: "secret" });
  return tab;
}

test("the state outlasts two reloads, and is stored only between pages", (t) => {
  const tab = openTab(t);
  tab.load("reload");
  const page = tab.load("reload");
  assert.equal(tab.items.size, 0);
  assert.equal(page.join("Ann"), "secret");
});

test("another user's join deletes the state", (t) => {
  const tab = openTab(t);
  assert.equal(tab.load("reload").join("Ben"), "");
  assert.equal(tab.load("reload").join("Ann"), "");
});

for (const [type, delay] of [["navigate", 0], ["back_forward", 0], ["reload", 61000]]) {
  test(`no state after a navigation of type ${type} that takes ${delay} ms`, (t) => {
    const tab = openTab(t);
    assert.equal(tab.load(type, delay).join("Ann"), "");
    assert.equal(tab.items.size, 0);
  });
}

test("reloading the form does not extend the time for a join", (t) => {
  const tab = openTab(t);
  tab.load("reload");
  tab.now += 16 * 60000;
  assert.equal(tab.load("reload").join("Ann"), "");
});

test("a page that has left stores nothing", (t) => {
  const tab = openTab(t);
  tab.load("reload").state.clear();
  tab.unload();
  assert.equal(tab.items.size, 0);
});

test("the page works without storage", (t) => {
  const tab = openTab(t);
  Object.defineProperty(globalThis, "sessionStorage", { get() { throw new Error("blocked"); } });
  assert.equal(tab.load("reload").join("Ann"), "");
});
