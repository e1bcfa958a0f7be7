// The devices that the browser has listed last. Asking it again could block, because a browser may delay its list in the background.

/** @typedef {import("./types.js").Kind} Kind */
/** @typedef {{deviceId: string, groupId?: string, label: string}} Device */

/** Chromium's IDs for the system's default devices. An open track stays on its device when they move to another one. */
const ALIASES = ["default", "communications"];

/**
 * @param {MediaStreamTrack} track
 * @returns {Device}
 */
export function deviceOf(track) {
  const { deviceId = "", groupId } = track.getSettings();
  return { deviceId, groupId, label: track.label };
}

export class DeviceList {
  #all;

  /** @param {MediaDeviceInfo[]} all */
  constructor(all = []) { this.#all = all; }

  /** @param {Kind} kind */
  #ofKind(kind) { return this.#all.filter((d) => d.kind === kind + "input"); }

  /**
   * @param {Kind} kind
   * @param {string} [deviceId]
   */
  find(kind, deviceId) { return deviceId ? this.#ofKind(kind).find((d) => d.deviceId === deviceId) : undefined; }

  /**
   * Returns the system's default. Without permission, it has neither an ID nor a label.
   * @param {Kind} kind
   */
  findDefault(kind) { return this.#ofKind(kind).at(0); }

  /**
   * Returns the entry that leads to an open device, also if it was opened by an alias that has moved.
   * @param {Kind} kind
   * @param {Device} device
   */
  findOpen(kind, { deviceId, groupId }) {
    const entry = this.find(kind, deviceId), hasMoved = ALIASES.includes(deviceId) && groupId && entry?.groupId !== groupId;
    return hasMoved ? this.#ofKind(kind).find((d) => d.groupId === groupId && !ALIASES.includes(d.deviceId)) : entry;
  }
}
