// The fields for the co-hosts of a room or a meeting, and for who waits.

import { parseAddresses } from "./addresslist.js";
import { request, roomPath } from "./api.js";
import { text } from "./texts.js";
import { create, field } from "./ui.js";

/** @import {Access, Waits} from "./api.js" */

/**
 * @param {{room: string}} of
 * @returns {Promise<Access>}
 */
export const loadAccess = (of) => request("GET", roomPath(of) + "/access");

/** @param {string} id of a field with mail addresses */
export function readAddresses(id) {
  const { addresses, invalid } = parseAddresses(field(id).value);
  if (invalid) throw new Error(text("error.address", { address: invalid }));
  return addresses;
}

/** @param {Access} access */
export function showAccess({ waits, co_hosts: coHosts = [], by_id: byID }) {
  /** @type {Waits[]} */
  const choices = byID ? ["everyone", "nobody"] : ["everyone", "uninvited", "nobody", "invitees_wait", "invitees_enter"];
  field("waits").replaceChildren(...choices.map((value) => create("option", { value }, text(`waits.${value}`))));
  field("waits").value = waits;
  field("co-hosts").value = coHosts.join(", ");
}

export function readAccess() {
  const waits = /** @type {Waits} */ (field("waits").value);
  return { waits, co_hosts: readAddresses("co-hosts") };
}
