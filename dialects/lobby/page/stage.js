// The tiles: one per participant, with picture, name, who talks and who is muted.

import { $, el, icon } from "./dom.js";
import { text as tr } from "./texts.js";

// Inserting media elements into the document is slow, so further tiles wait until they are shown or get a stream.
const EAGER_TILES = 50;

export class Stage {
  // onchange is called after every change, and onpin with the id of a tile whose pin is pressed. play starts a person's audio.
  constructor({ onchange = () => {}, onpin, play = (p) => p.sound.play() }) {
    Object.assign(this, { onchange, onpin, play });
    this.people = new Map(); // id → Person; see types.js
    this.speaker = ""; // the device ID of the audio output
  }

  clear() {
    for (const id of [...this.people.keys()]) this.remove(id);
  }

  // change adds a participant or changes what is known of one.
  change({ id, name, audioMuted, videoMuted, talking, screen, self, moderator, hand, away, note, person }) {
    let p = this.people.get(id);
    if (!p) {
      if (name === undefined) return;
      p = this.#add(id, { self, screen });
    }
    if (name !== undefined) p.name = name;
    if (audioMuted !== undefined) p.muted = audioMuted;
    if (videoMuted !== undefined) p.dark = videoMuted;
    if (talking !== undefined && talking !== p.talking) Object.assign(p, { talking, spoke: Date.now() });
    if (hand !== undefined) p.hand = hand === true ? p.hand || Date.now() : hand || 0; // true, false or the time
    if (moderator !== undefined) p.moderator = moderator;
    if (person !== undefined) p.person = person;
    if (away !== undefined) p.away = away;
    if (note !== undefined) p.tile.querySelector(".tile-note").textContent = note;
    this.#draw(p);
  }

  remove(id) {
    const p = this.people.get(id);
    if (!p) return;
    this.people.delete(id);
    p.video.srcObject = p.sound.srcObject = null;
    p.tile.remove();
    this.#count();
  }

  // media shows a stream, or with null none. Its sound is played apart: a picture may
  // never come, and a browser waits for the first one before it plays anything.
  media(id, stream) {
    const p = this.people.get(id);
    if (!p) return;
    if (stream && !p.tile.isConnected) $("tiles").append(p.tile);
    if (p.video.srcObject !== stream) p.video.srcObject = stream;
    p.stream = stream;
    this.#hear(p);
    if (stream) {
      stream.onaddtrack = stream.onremovetrack = () => this.#hear(p);
      p.video.play().catch(() => {}); // the browser plays when it has something
      for (const t of stream.getVideoTracks()) t.onmute = t.onunmute = t.onended = () => this.#draw(p);
    }
    this.#draw(p);
  }

  #hear(p) {
    const tracks = p.self ? [] : p.stream?.getAudioTracks() || [];
    const played = p.sound.srcObject?.getTracks() || [];
    if (tracks.length === played.length && tracks.every((t) => played.includes(t))) return;
    p.sound.srcObject = tracks.length ? new MediaStream(tracks) : null;
    if (tracks.length) this.play(p);
  }

  // trouble says on a tile what is wrong; "": nothing.
  trouble(id, text) {
    const p = this.people.get(id);
    if (!p || p.trouble.textContent === text) return;
    p.trouble.textContent = text;
    p.trouble.hidden = !text;
  }

  // useSpeaker plays all audio on a device; "": the default one.
  useSpeaker(deviceId) {
    if (deviceId === this.speaker) return;
    this.speaker = deviceId;
    for (const p of this.people.values()) this.#route(p);
  }

  #route(p) { p.sound.setSinkId?.(this.speaker).catch(() => {}); } // an unplugged device; the list of devices follows

  #add(id, { self = false, screen = false }) {
    const video = el("video", { autoplay: true, playsInline: true, muted: true, ariaHidden: "true", tabIndex: -1 });
    const sound = el("audio", { autoplay: true });
    const trouble = el("p", { className: "trouble", role: "status", hidden: true });
    const mark = el("span", { className: "mark", role: "img", ariaLabel: tr("people.muted") }, icon("muted"));
    const raised = el("span", { className: "raised", role: "img", ariaLabel: tr("people.hand") }, icon("hand"));
    const label = el("span", { className: "name" });
    const pin = el("button", { type: "button", className: "pin", onclick: () => this.onpin(id) }, icon("pin"));
    const enlarge = () => (document.fullscreenElement ? document.exitFullscreen() : tile.requestFullscreen?.())?.catch(() => {}); // the browser may forbid it
    const full = el("button", { type: "button", className: "full", hidden: !document.fullscreenEnabled, onclick: enlarge }, icon("full"));
    const tile = el("li", { className: "tile", hidden: true }, el("div", { className: "initials", ariaHidden: "true" }), video, sound, trouble, raised,
      el("p", { className: "away-mark" }, tr("people.away")), el("p", { className: "tile-note" }),
      el("div", { className: "caption" }, mark, label), el("div", { className: "tile-actions" }, pin, full));
    tile.classList.toggle("self", self && !screen);
    tile.classList.toggle("screen", screen);
    video.ondblclick = enlarge;
    video.onresize = video.onplaying = () => this.#draw(this.people.get(id));
    const p = {
      id, name: "", self, screen, muted: false, dark: false, talking: false, spoke: 0, hand: 0, stream: null,
      tile, video, sound, trouble, mark, raised, label, pin, full,
    };
    this.people.set(id, p);
    if (this.speaker) this.#route(p);
    if (this.people.size <= EAGER_TILES) $("tiles").append(tile);
    this.#count();
    return p;
  }

  #draw(p) {
    if (!p) return;
    const shown = !p.dark && !!p.stream?.getVideoTracks().some((t) => t.readyState === "live" && t.enabled) && (p.self || p.video.videoWidth > 0);
    const name = p.screen && !p.self ? tr("tile.screen", { name: p.name.replace(/ \(screen\)$/, "") }) : p.name;
    const label = p.self && !p.screen ? tr("tile.you", { name }) : name;
    if (shown && p.video.videoHeight > 2) p.aspect = p.video.videoWidth / p.video.videoHeight; // a track without frames is 2x2
    p.tile.classList.toggle("seen", shown);
    p.tile.classList.toggle("talking", p.talking && !p.muted);
    p.mark.hidden = !p.muted || p.screen;
    p.raised.hidden = !p.hand;
    p.tile.classList.toggle("away", !!p.away);
    if (p.label.textContent !== label) {
      p.tile.firstChild.textContent = initials(p.name);
      p.tile.firstChild.dataset.hue = hue(p.name);
      p.label.textContent = p.label.title = label;
      p.pin.ariaLabel = p.pin.title = tr("tile.pin", { name });
      p.full.ariaLabel = p.full.title = tr("tile.fullScreen", { name });
    }
    this.onchange();
  }

  #count() {
    $("alone").hidden = [...this.people.values()].some((p) => !p.self);
    this.onchange();
  }
}

function initials(name) {
  const words = name.replace(/\(.*\)/, "").trim().split(/\s+/).filter(Boolean);
  return words.slice(0, 2).map((w) => [...w][0].toUpperCase()).join("") || "?";
}

// hue picks one of eight colours for a name.
function hue(name) {
  let h = 0;
  for (const c of name) h = (h * 31 + c.codePointAt(0)) >>> 0;
  return h % 8;
}
