// The list of participants, and the dialog with the actions for one of them.

import { requestBan } from "./bans.js";
import { icon } from "./dom.js";
import { button, byId, coalesce, create, dialogById, keepFocus, labelledIcon, markIfLong, setChildren } from "./elements.js";
import { findTarget, referTo, requireTarget } from "./people.js";
import { QualityMeter } from "./quality.js";
import { showRename, showRenameGuest } from "./rename.js";
import { renderStanding } from "./standing.js";
import { text } from "./texts.js";

/** @typedef {import("./types.js").Person} Person */
/** @typedef {import("./people.js").PersonRef} PersonRef */
/** @typedef {[offered: boolean | undefined, label: import("./texts.js").TextKey, act: () => unknown, className?: string]} Action */

const QUALITY_INTERVAL = 4000; // ms
const ANY_ROOM = { anyRoom: true };

/**
 * Sorts the user first, then raised hands in the order of raising, then by name.
 * @param {Person} a
 * @param {Person} b
 */
const compare = (a, b) => Number(b.self) - Number(a.self) || (a.hand || Infinity) - (b.hand || Infinity) || a.name.localeCompare(b.name);

/**
 * Reports whether a tile stands for a participant. The dialects' clients take one for a screen because of its name.
 * @param {Person} p
 */
const isParticipant = (p) => !p.screen || !p.self && !p.id.includes("#");

export class Roster {
  /** Redraws the list soon. */
  update = coalesce(() => this.#draw(), 100);

  #session;
  #gallery;
  #playback;
  #whisper;
  #breakouts;
  /** @type {Map<string, import("./quality.js").Quality>} */
  #quality = new Map();
  /** @type {WeakMap<Person, {row: HTMLElement, content: HTMLElement, more: HTMLElement, shown: string}>} */
  #rows = new WeakMap();

  /**
   * @param {import("./types.js").Session} session
   * @param {import("./gallery.js").Gallery} gallery
   * @param {import("./playback.js").Playback} playback
   * @param {(p: PersonRef) => void} whisper starts a private message
   * @param {import("./breakouts.js").Breakouts} breakouts
   */
  constructor(session, gallery, playback, whisper, breakouts) {
    this.#session = session;
    this.#gallery = gallery;
    this.#playback = playback;
    this.#whisper = whisper;
    this.#breakouts = breakouts;
    this.#measureQuality(new QualityMeter());
  }

  /**
   * Statistics are expensive, so they are read only while the list is visible.
   * @param {QualityMeter} meter
   */
  async #measureQuality(meter) {
    const client = this.#session.client(), visible = client && byId("roster").offsetParent !== null;
    if (visible) {
      this.#quality = await meter.measure(client);
      this.update();
    }
    setTimeout(() => this.#measureQuality(meter), visible ? QUALITY_INTERVAL : 1000);
  }

  #draw() {
    const people = [...this.#session.people.values()].filter(isParticipant).sort(compare);
    const queue = people.filter((p) => p.hand).sort((a, b) => a.hand - b.hand), hands = queue.length;
    const rows = people.map((p) => this.#drawRow(p, queue.indexOf(p) + 1)), list = byId("roster");
    if (rows.length !== list.childElementCount || rows.some((row, i) => row !== list.children[i])) {
      keepFocus(() => {
        setChildren(list, rows);
        markIfLong(list);
      }, () => byId("tab-people"));
    }
    byId("people-count").textContent = String(people.length);
    byId("people-count").classList.toggle("hands", hands > 0);
    byId("lower-hands").ariaDisabled = String(hands === 0);
  }

  /**
   * @param {Person} p
   * @param {number} position among the raised hands, from 1; 0 if the hand is down
   */
  #drawRow(p, position) {
    let entry = this.#rows.get(p);
    if (!entry) {
      const content = create("div", { className: "person" });
      const more = create("button", { type: "button", className: "plain", ariaHasPopup: "dialog", onclick: () => this.#showActions(p) }, icon("more"));
      this.#rows.set(p, entry = { row: create("li", {}, content, more), content, more, shown: "" });
    }
    entry.row.classList.toggle("talking", p.talking && !p.muted);
    const { role, standing } = this.#describe(p);
    const quality = !p.away && this.#quality.get(p.id), shown = JSON.stringify([p.name, role, standing, position, p.muted, p.dark, quality]);
    if (entry.shown === shown) return entry.row;
    entry.shown = shown;
    entry.more.ariaLabel = entry.more.title = text("people.actions", { name: p.name });
    const name = create("span", { className: "who" }, p.self ? text("tile.you", { name: p.name }) : p.name,
      role && create("small", {}, role), renderStanding(standing));
    const hand = labelledIcon("hand", text("people.handPosition", { position }));
    hand.dataset.position = p.raised.dataset.position = String(position);
    entry.content.replaceChildren(p.tile.children[0].cloneNode(true), name, ...[
      position > 0 && hand,
      p.dark && labelledIcon("camera-off", text("people.cameraOff")),
      p.muted && labelledIcon("muted", text("people.muted")),
      quality && labelledIcon(quality, text(`people.quality.${quality}`)),
    ].flatMap((mark) => mark || []));
    return entry.row;
  }

  /** @param {Person} p */
  #describe(p) {
    const client = this.#session.client(), member = client?.findMember?.(p.id);
    const role = p.moderator && text(member?.owner ? "people.owner" : "people.moderator");
    return { role: p.away ? text("people.away") : role, standing: client?.can.admit ? member?.standing : undefined };
  }

  /**
   * @param {Person} p
   * @returns {import("./types.js").Client["can"]}
   */
  #findRights(p) {
    const client = this.#session.client();
    return !client || p.self ? {} : client.canActOn?.(p.id) ?? client.can;
  }

  /**
   * Returns an action for a connected person. It looks up the connection when it runs, because the menu may be open for long.
   * @param {PersonRef} ref
   * @param {(client: import("./types.js").Client, id: string) => unknown} request
   * @param {{anyRoom?: boolean}} [options] see requireTarget
   */
  #aim(ref, request, options) { return () => this.#session.run((c) => request(c, requireTarget(this.#session, ref, options))); }

  /**
   * @param {Person} p
   * @param {PersonRef} ref
   * @returns {Action[]}
   */
  #listGuestActions(p, ref) {
    const client = this.#session.client();
    if (!client || p.self) return [];
    const isExempt = !p.moderator && client.room?.microphones?.allowed.includes(p.id);
    return [
      [client.can.promote && client.isSilenced?.(p.id), "moderate.allowSpeaking", this.#aim(ref, (c, id) => c.allowSpeaking(id))],
      [client.can.microphones && isExempt, "microphones.disableOne", this.#aim(ref, (c, id) => c.endSpeaking(id))],
      [client.can.renameGuests && client.isGuest(p.id), "rename.guest", () => showRenameGuest(this.#session, ref)],
    ];
  }

  /**
   * @param {Person} p
   * @param {PersonRef} ref
   * @returns {Action[]}
   */
  #listVideoActions(p, ref) {
    const client = this.#session.client(), can = this.#findRights(p), member = client?.findMember?.(p.id);
    const isSharing = !!client?.screensOf?.(p.id).length, isLimited = client?.room?.screensLimited;
    const needsPermission = member?.noScreen && (isLimited || !member.noControls);
    const isExempt = isLimited && !p.moderator && !member?.noScreen;
    return [
      [can.stopCamera && !p.dark && !member?.noControls, "moderate.stopCamera", this.#aim(ref, (c, id) => c.stopCamera(id))],
      [can.muteOthers && isSharing, "moderate.stopScreen", this.#aim(ref, (c, id) => Promise.all(c.screensOf?.(id).map((s) => c.stopStream(s)) ?? []))],
      [can.limitScreens && needsPermission, "screens.allow", this.#aim(ref, (c, id) => c.allowScreen(id, true), ANY_ROOM)],
      [can.limitScreens && isExempt, "screens.disallow", this.#aim(ref, (c, id) => c.allowScreen(id, false), ANY_ROOM)],
    ];
  }

  /**
   * The buttons stay as they are while the menu is open, so that none moves under the pointer.
   * @param {Person} p
   */
  #showActions(p) {
    const session = this.#session, { client, run } = session, can = this.#findRights(p), dialog = dialogById("person"), ref = referTo(session, p);
    /** @type {Action[]} */
    const actions = [
      [true, this.#gallery.isPinned(p) ? "people.unpin" : "people.pin", () => this.#gallery.togglePin(ref)],
      [p.self && client()?.can.rename, "rename.title", () => showRename(session)],
      [can.lowerHands && p.hand > 0 && !!client()?.lowerHand, "moderate.lowerHand", this.#aim(ref, (c, id) => c.lowerHand?.(id))],
      [can.whisper, "people.whisper", () => this.#whisper(ref)],
      [can.muteOthers && !p.muted, "moderate.mute", () => run((c) => c.muteOthers([findTarget(session, ref)]))],
      ...this.#listVideoActions(p, ref),
      ...this.#listGuestActions(p, ref),
      [can.promote && !p.moderator, "moderate.promote", this.#aim(ref, (c, id) => c.promote(id, true), ANY_ROOM)],
      [can.promote && p.moderator, "moderate.demote", this.#aim(ref, (c, id) => c.promote(id, false), ANY_ROOM)],
      [can.kick, "moderate.kick", () => run((c) => c.kick(findTarget(session, ref))), "danger"],
      [can.ban, "moderate.ban", () => run(() => requestBan(session, ref)), "danger"],
    ];
    byId("person-title").textContent = p.name;
    byId("person-actions").replaceChildren(...actions.filter(([offered]) => offered).map(([, key, act, className]) => button(text(key), () => {
      dialog.close();
      act();
    }, className)));
    if (!p.self) byId("person-actions").prepend(this.#playback.createSlider(p), this.#breakouts.createMover(ref));
    dialog.showModal();
  }
}
