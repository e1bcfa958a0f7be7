// The captions that the page has received, and the pace at which they scroll.

/** @typedef {{speaker: string, name: string, segment: string, text: string, final: boolean}} Caption */

export const MAX_CAPTIONS = 2000; // about three hours of speech
export const CAPTION_TIME = 12000; // ms after its last change for which a caption is current
const LINE_TIME = 2000; // ms to read a line
const MAX_BACKLOG = 4; // lines that may wait below the visible ones before the pace rises

export class CaptionLines {
  /** @type {(Caption & {at: number})[]} oldest first */
  #captions = [];

  /**
   * A caption replaces the interim text of its speaker, whatever its segment: agents send each text under two IDs.
   * @param {Caption} caption
   * @param {number} at in ms
   * @returns {number} the index of the replaced caption, or -1
   */
  add(caption, at) {
    const i = this.#captions.findLastIndex((c) => {
      const sameSegment = !!c.segment && c.segment === caption.segment;
      return c.speaker === caption.speaker && at - c.at < CAPTION_TIME && (!c.final || sameSegment);
    });
    if (i >= 0) this.#captions[i] = { ...caption, at };
    else if (this.#captions.push({ ...caption, at }) > MAX_CAPTIONS) this.#captions.shift();
    return i;
  }

  /** @returns {Caption[]} oldest first */
  list() { return this.#captions; }

  /** @param {Caption[]} captions of an earlier page; no new caption replaces them */
  restore(captions) { this.#captions = captions.map((c) => ({ ...c, at: 0 })); }

  clear() { this.#captions = []; }
}

/**
 * Returns the number of lines that a reader has yet to read after some time. Such a line must not scroll out of view.
 * @param {number} unread
 * @param {number} visible lines
 * @param {number} elapsed in ms
 */
export const readLines = (unread, visible, elapsed) => Math.max(0, unread - Math.max(1, (unread - visible) / MAX_BACKLOG) * elapsed / LINE_TIME);
