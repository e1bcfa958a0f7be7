import assert from "node:assert/strict";
import { test } from "node:test";
import { gridCapacity, measureOverlap, placeGrid, placeToast } from "../page/layout.js";
import { CHATTER, FEEDBACK, INFO, QUESTION, ToastQueue } from "../page/toastqueue.js";

/** Returns the name that is shown in each of 40 seconds. */
function play(ranks, { held = false, lasting, reminds = "", each } = {}) {
  const queue = new ToastQueue(), add = (name) => queue.add({ name, rank: ranks[name], length: 30, lasting: name === lasting, reminds: reminds.includes(name) });
  Object.keys(ranks).forEach(add);
  return Array.from({ length: 40 }, () => {
    if (each) add(each);
    const name = queue.entries[0]?.name ?? "";
    queue.advance(1000, held);
    return name;
  }).join("");
}

test("each notice can be read, questions come first, and only stale chatter is dropped", () => {
  assert.match(play({ a: INFO, c: CHATTER, b: INFO, q: QUESTION }), /^a{3}q{10}b{3}q+$/);
});

test("a busy chat neither delays nor shortens a question", () => {
  assert.match(play({ c: CHATTER, q: QUESTION }, { each: "c" }), /^cq{30}c+$/);
});

test("the pointer holds a notice, but does not suppress the next one", () => {
  assert.match(play({ a: INFO, q: QUESTION }, { held: true }), /^a{15}q{25}$/);
});

test("a lasting notice returns", () => {
  assert.match(play({ s: FEEDBACK, a: INFO }, { lasting: "s" }), /^s{3}a{3}s{34}$/);
});

test("an unanswered knock stays or returns, and the other notices get their turn", () => {
  assert.match(play({ k: QUESTION }, { reminds: "k" }), /^k{40}$/);
  assert.match(play({ k: QUESTION, l: QUESTION }, { reminds: "kl" }), /^k{10}l{30}$/);
  const queue = new ToastQueue();
  queue.add({ name: "k", rank: QUESTION, length: 30, reminds: true });
  queue.advance(30000, false);
  queue.add({ name: "c", rank: CHATTER, length: 30 });
  for (const name of "ckkk") {
    queue.advance(3000, false);
    assert.equal(queue.entries[0].name, name);
  }
});

test("a notice avoids the speaker", () => {
  const box = { left: 0, top: 0, width: 380, height: 400 }, size = { width: 360, height: 50 };
  const speakerAt = (top) => [{ rect: { ...box, top, height: 130 }, speaker: true }];
  assert.equal(placeToast(size, box, speakerAt(0)).top, 342);
  assert.equal(placeToast(size, box, speakerAt(270)).top, 8);
  assert.equal(placeToast(size, { ...box, height: 130 }, speakerAt(0)), undefined);
});

test("a notice finds a place that covers no name", () => {
  for (const box of [{ left: 0, top: 0, width: 1342, height: 520 }, { left: 0, top: 0, width: 374, height: 556 }]) {
    for (let count = 1; count <= gridCapacity(box); count++) {
      const tiles = placeGrid(count, box).map((rect, i) => ({ rect, speaker: i === 1, camera: true }));
      const names = tiles.map(({ rect }) => ({ left: rect.left + 6, top: rect.top + rect.height - 30, width: 120, height: 24 }));
      const at = placeToast({ width: 358, height: 50 }, box, tiles, names);
      assert.ok(at && names.every((name) => measureOverlap(at, name) === 0), JSON.stringify({ box, count, at }));
    }
  }
});
