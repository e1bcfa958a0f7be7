import assert from "node:assert/strict";
import { test } from "node:test";
import { gridCapacity, placeAroundMain, placeGrid, placePair, promoteToFirstPage, stripOf, substreamFor } from "../page/layout.js";

const boxes = [{ width: 1256, height: 640 }, { width: 374, height: 720 }, { width: 828, height: 250 }, { width: 374, height: 200 }];
const overlap = (a, b) => a.left < b.left + b.width && b.left < a.left + a.width && a.top < b.top + b.height && b.top < a.top + a.height;

test("the tiles of a page are inside the box and do not overlap", () => {
  for (const box of boxes) {
    for (const [place, most] of [[placeGrid, gridCapacity(box)], [placeAroundMain, stripOf(box).capacity]]) {
      for (let count = 0; count <= most; count++) {
        const rects = place(count, box), where = JSON.stringify([place.name, count, box]);
        for (const r of rects) {
          assert.ok(r.left >= 0 && r.top >= 0 && r.left + r.width <= box.width && r.top + r.height <= box.height && r.width >= 70, where);
          assert.equal(rects.filter((o) => overlap(r, o)).length, 1, where);
        }
      }
    }
  }
});

test("a shared screen has the full width of a phone", () => {
  assert.equal(placeAroundMain(3, boxes[1])[0].width, 374);
});

test("the layer follows the size in device pixels", () => {
  assert.deepEqual([[300, 1], [300, 2], [1200, 1]].map(([width, ratio]) => substreamFor({ width, height: width * 9 / 16 }, ratio)), [0, 1, 2]);
});

test("a speaker replaces one tile of the first page", () => {
  const order = ["self", "a", "b", "c", "speaker"];
  promoteToFirstPage(order, 3, (name) => ({ self: 8, speaker: 4 })[name] ?? 1);
  assert.deepEqual(order, ["self", "a", "speaker", "c", "b"]);
});

test("an upright video gets an upright tile, and the own tile of two is small", () => {
  const isInside = (r, box) => r.left >= 0 && r.top >= 0 && r.left + r.width <= box.width && r.top + r.height <= box.height;
  for (const box of boxes) {
    const rects = placeGrid(4, box, [16 / 9, 9 / 16, 4 / 3, 0.01]);
    assert.ok(rects.every((r) => isInside(r, box) && rects.filter((o) => overlap(r, o)).length === 1));
    assert.equal(rects[1].width, Math.floor(rects[1].height * 9 / 16));
    for (const aspects of [[9 / 16, 9 / 16], [9 / 16, 16 / 9], [16 / 9, 9 / 16], []]) {
      const [other, own] = placePair(box, aspects);
      assert.ok(isInside(other, box) && isInside(own, box) && 2 * own.height < other.height, JSON.stringify([box, other, own]));
    }
  }
});
