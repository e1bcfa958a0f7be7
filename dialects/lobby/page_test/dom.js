// As much of a page as the tiles need.

class Element {
  constructor(tag) {
    Object.assign(this, { tag, children: [], dataset: {}, hidden: false, textContent: "", clientWidth: 800, offsetWidth: 800, offsetHeight: 600, srcObject: null, played: 0 });
    this.classList = { toggle() {}, contains: () => false };
    this.style = { setProperty() {} };
  }

  append(...x) { this.children.push(...x); }
  prepend(...x) { this.children.unshift(...x); }
  get firstChild() { return this.children[0]; }
  setAttribute() {}
  remove() {}
  async play() { this.played++; }
}

export class Track {
  constructor(kind) { Object.assign(this, { kind, readyState: "live", enabled: true }); }
}

export class Stream {
  constructor(tracks = []) { this.tracks = [...tracks]; }
  getTracks() { return this.tracks; }
  getAudioTracks() { return this.tracks.filter((t) => t.kind === "audio"); }
  getVideoTracks() { return this.tracks.filter((t) => t.kind === "video"); }
}

const known = {};
Object.assign(globalThis, {
  document: { createElement: (tag) => new Element(tag), createElementNS: (_, tag) => new Element(tag), getElementById: (id) => known[id] ||= new Element(id) },
  ResizeObserver: class { observe() {} },
  HTMLElement: Element,
  MediaStream: Stream,
});
