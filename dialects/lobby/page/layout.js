// Computes the positions of the tiles. All lengths are in CSS pixels.

/** @typedef {{width: number, height: number}} Size */
/** @typedef {Size & {left: number, top: number}} Rect */

const GAP = 8;
const NARROW = 600; // a narrower box is a phone's

/**
 * Returns how many tiles of a size fit into a length.
 * @param {number} length
 * @param {number} size
 */
const fit = (length, size) => Math.max(1, Math.floor((length + GAP) / (size + GAP)));

/**
 * Returns the number of tiles on one page of the grid. The upper limit bounds the number of decoders.
 * @param {Size} box
 */
export function gridCapacity({ width, height }) {
  const [least, most] = width < NARROW ? [150, 6] : [200, 12];
  return Math.min(most, fit(width, least) * fit(height, least * 9 / 16));
}

/**
 * Places tiles of the largest size that fits, with an aspect ratio between 4:3 and 16:9; on a phone, from 1:1.
 * @param {number} count
 * @param {Size} box
 * @returns {Rect[]}
 */
export function placeGrid(count, box) {
  const tallest = box.width < NARROW ? 1 : 3 / 4;
  let best = { columns: 1, width: 0, height: 0 };
  for (let columns = 1; columns <= count; columns++) {
    const rows = Math.ceil(count / columns);
    const cellWidth = (box.width + GAP) / columns - GAP, cellHeight = (box.height + GAP) / rows - GAP;
    const width = Math.floor(Math.min(cellWidth, cellHeight * 16 / 9)), height = Math.floor(Math.min(cellHeight, width * tallest));
    if (width > 0 && width * height > best.width * best.height) best = { columns, width, height };
  }
  const { columns, width, height } = best, rows = Math.ceil(count / columns);
  return Array.from({ length: count }, (_, i) => {
    const row = Math.floor(i / columns), inRow = Math.min(columns, count - row * columns);
    return {
      width, height,
      left: (box.width + GAP - inRow * (width + GAP)) / 2 + (i % columns) * (width + GAP),
      top: (box.height + GAP - rows * (height + GAP)) / 2 + row * (height + GAP),
    };
  });
}

/**
 * Returns the strip of small tiles beside or below the main tile.
 * @param {Size} box
 */
export function stripOf(box) {
  const beside = box.width > box.height * 1.65;
  const width = Math.floor(Math.min(200, beside ? box.width / 5 : (box.width - 2 * GAP) / 3));
  const height = Math.floor(width * (box.width < NARROW ? 3 / 4 : 9 / 16));
  return { beside, width, height, capacity: Math.min(6, beside ? fit(box.height, height) : fit(box.width, width)) };
}

/**
 * Places the main tile, which is the first of the result, and small tiles in the strip.
 * @param {number} count of small tiles
 * @param {Size} box
 * @returns {Rect[]}
 */
export function placeAroundMain(count, box) {
  const main = { left: 0, top: 0, ...box };
  if (count === 0) return [main];
  const { beside, width, height } = stripOf(box);
  if (beside) main.width -= width + GAP;
  else main.height -= height + GAP;
  const step = (beside ? height : width) + GAP, start = ((beside ? box.height : box.width) + GAP - count * step) / 2;
  return [main, ...Array.from({ length: count }, (_, i) => ({
    width, height, left: beside ? box.width - width : start + i * step, top: beside ? start + i * step : box.height - height,
  }))];
}

/**
 * Returns the simulcast layer for a tile, assuming layers that are 320, 640 and 1280 pixels wide.
 * @param {Size} tile
 * @param {number} pixelRatio
 */
export function substreamFor(tile, pixelRatio) {
  const pixels = Math.max(tile.width, tile.height * 16 / 9) * Math.min(pixelRatio, 2);
  return [400, 800].filter((limit) => pixels > limit).length;
}

/**
 * Swaps items of a higher rank onto the first page. All others keep their place, so that tiles move as little as
 * possible.
 * @template T
 * @param {T[]} order is changed in place
 * @param {number} pageSize
 * @param {(item: T) => number} rank
 */
export function promoteToFirstPage(order, pageSize, rank) {
  for (let i = pageSize; i < order.length; i++) {
    let lowest = 0;
    for (let j = 1; j < pageSize; j++) if (rank(order[j]) <= rank(order[lowest])) lowest = j;
    if (rank(order[i]) > rank(order[lowest])) [order[i], order[lowest]] = [order[lowest], order[i]];
  }
}
