// Computes the positions of the tiles. All lengths are in CSS pixels.

/** @typedef {{width: number, height: number}} Size */
/** @typedef {Size & {left: number, top: number}} Rect */

const GAP = 8;
const NARROW = 600; // a narrower box is a phone's
const WIDE = 16 / 9, UPRIGHT = 9 / 16; // the limits of a tile's aspect ratio

const limitAspect = (aspect = WIDE) => Math.min(WIDE, Math.max(UPRIGHT, aspect));

/** @param {Size} box */
const isUpright = (box) => box.height > box.width * 1.2;

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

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
 * Places tiles of one height in centred rows. A wide tile may be narrowed to 4:3, or on a phone to 1:1.
 * @param {number[][]} rows the aspect ratios of the tiles
 * @param {Size} box
 * @returns {Rect[]}
 */
function placeRows(rows, box) {
  const narrowed = (/** @type {number} */ aspect) => Math.min(aspect, box.width < NARROW ? 1 : 4 / 3);
  const spans = rows.map((row) => ({ room: box.width - GAP * (row.length - 1), least: sum(row.map(narrowed)), most: sum(row) }));
  const height = Math.max(1, Math.floor(Math.min((box.height + GAP) / rows.length - GAP, ...spans.map((s) => s.room / s.least))));
  const stretch = Math.min(1, ...spans.filter((s) => s.most > s.least).map((s) => (s.room / height - s.least) / (s.most - s.least)));
  return rows.flatMap((row, r) => {
    const widths = row.map((aspect) => Math.floor(height * (narrowed(aspect) + stretch * (aspect - narrowed(aspect)))));
    const start = (spans[r].room - sum(widths)) / 2, top = (box.height + GAP - rows.length * (height + GAP)) / 2 + r * (height + GAP);
    return widths.map((width, i) => ({ width, height, top, left: start + sum(widths.slice(0, i)) + i * GAP }));
  });
}

/**
 * Places tiles of the largest height that fits, which gives the largest faces.
 * @param {number} count
 * @param {Size} box
 * @param {(number | undefined)[]} [aspects] of the videos; the default is 16:9
 */
export function placeGrid(count, box, aspects = []) {
  const all = Array.from({ length: count }, (_, i) => limitAspect(aspects[i]));
  /** @type {Rect[]} */
  let best = [];
  for (let rows = 1; rows <= count; rows++) {
    for (const round of [Math.ceil, Math.floor]) { // the shorter rows last, or first
      const startOf = (/** @type {number} */ row) => round(row * count / rows);
      const rects = placeRows(Array.from({ length: rows }, (_, row) => all.slice(startOf(row), startOf(row + 1))), box);
      if (rects[0].height > (best[0]?.height ?? 0)) best = rects;
    }
  }
  return best;
}

/**
 * Places the tiles of a call of two: the other participant's, and the user's small one beside it or over its corner.
 * @param {Size} box
 * @param {(number | undefined)[]} aspects in the same order
 * @returns {Rect[]}
 */
export function placePair(box, [other, own]) {
  const [main] = placeGrid(1, box, [other]), aspect = limitAspect(own);
  const height = Math.floor(Math.min(box.height / 2.5, Math.sqrt(Math.max(12000, box.width * box.height / 28) / aspect)));
  const width = Math.floor(height * aspect), right = main.left + main.width, bottom = main.top + main.height;
  if (main.left >= width + GAP) return [main, { width, height, left: right + GAP, top: bottom - height }];
  if (main.top > height / 4) return [{ ...main, top: Math.max(0, main.top - (height + GAP) / 2) }, { width, height, left: right - width - GAP, top: box.height - height }];
  return [main, { width, height, left: Math.max(right - GAP, box.width < NARROW ? box.width : 0) - width, top: bottom - height - GAP }];
}

/**
 * Returns the strip of small tiles beside or below the main tile.
 * @param {Size} box
 */
export function stripOf(box) {
  const beside = box.width > box.height * 1.65;
  const width = Math.floor(Math.min(192, beside ? box.width / 5 : (box.width - 2 * GAP) / 3));
  const height = Math.floor(width * (box.width < NARROW ? 3 / 4 : 9 / 16));
  const capacity = Math.min(6, beside ? fit(box.height, height) : fit(box.width, width));
  return { beside, width, height, capacity: isUpright(box) ? 6 : capacity };
}

/**
 * Places the main tile, which is the first of the result, and small tiles in the strip.
 * @param {number} count of small tiles
 * @param {Size} box
 * @param {(number | undefined)[]} [aspects] of the videos, in the order of the result
 * @returns {Rect[]}
 */
export function placeAroundMain(count, box, [mainAspect, ...aspects] = []) {
  const main = { left: 0, top: 0, ...box };
  if (count === 0) return [main];
  if (isUpright(box)) { // there is room for a grid below a wide video
    const needed = Math.ceil(Math.min(box.height * 0.7, box.width / limitAspect(mainAspect)));
    const below = placeGrid(count, { width: box.width, height: box.height - needed - GAP }, aspects);
    return [{ ...main, top: below[0].top, height: needed }, ...below.map((r) => ({ ...r, top: r.top + needed + GAP }))];
  }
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

/**
 * Returns the area that two rectangles share.
 * @param {Rect} a
 * @param {Rect} b
 */
export function measureOverlap(a, b) {
  const width = Math.min(a.left + a.width, b.left + b.width) - Math.max(a.left, b.left);
  const height = Math.min(a.top + a.height, b.top + b.height) - Math.max(a.top, b.top);
  return Math.max(0, width) * Math.max(0, height);
}

/**
 * Returns the place at a side of the box in which a notice covers no name, the least of the speaker, and then of the
 * other cameras. It returns undefined if the box is too small, so that a name or more than an edge of the speaker would be covered.
 * @param {Size} notice
 * @param {Rect} box
 * @param {{rect: Rect, speaker: boolean, camera: boolean}[]} tiles
 * @param {Rect[]} [names]
 * @returns {Rect | undefined}
 */
export function placeToast({ width, height }, box, tiles, names = []) {
  const aboveNames = names.map((name) => name.top - height - GAP / 2).filter((top) => top >= box.top).sort((a, b) => b - a);
  const places = [box.top + box.height - height - GAP, box.top + GAP, ...new Set(aboveNames)].flatMap((top) => (
    [box.left + GAP, box.left + box.width - width - GAP].map((left) => ({ left, top, width, height }))));
  /** @type {(place: Rect, kind: "speaker" | "camera") => number} in percent of a tile */
  const covered = (place, kind) => Math.ceil(100 * sum(tiles.filter((t) => t[kind]).map(({ rect }) => (
    measureOverlap(place, rect) / Math.max(1, rect.width * rect.height)))));
  const free = places.filter((place) => covered(place, "speaker") <= 12 && names.every((name) => measureOverlap(place, name) === 0));
  const [best] = free.sort((a, b) => covered(a, "speaker") - covered(b, "speaker") || covered(a, "camera") - covered(b, "camera"));
  const fits = box.width >= NARROW / 2 && box.height >= 3 * height;
  return fits ? best : undefined;
}
