// References to participants that stay valid through a reload, a reconnection and a move. A menu, a dialog or a
// conversation stores a reference, and looks up the connection's ID when it acts.

import { text } from "./texts.js";

/** @import {Session} from "./types.js" */

/**
 * A reference to a person. It can be stored as JSON.
 * @typedef {object} PersonRef
 * @property {string} id of the connection for which it was created
 * @property {string} name at that time
 * @property {string} [person] see personOf; missing if the page did not know the connection
 * @property {string[]} [siblings] the IDs of the person's other connections at that time
 */

/**
 * One connection of a person. Only a moderator knows those that have a place, which is outside the user's room.
 * @typedef {{id: string, name: string, person?: string, away?: boolean, place?: "elsewhere" | "waiting"}} Whereabouts
 */

/**
 * Returns the value that all connections of one person share. The server gives it to a new connection only on the evidence
 * that a privilege needs. In the other dialects' clients, each connection is a person.
 * @param {{id: string, person?: string}} p
 */
export const personOf = (p) => p.person ?? p.id;

/**
 * @param {{id: string, person?: string}} a
 * @param {{id: string, person?: string}} b
 */
export const isSamePerson = (a, b) => personOf(a) === personOf(b);

/**
 * @param {Session} session
 * @returns {Whereabouts[]}
 */
const listConnections = ({ people, client }) => [...people.values(), ...client()?.listOutside?.() ?? []];

/**
 * Creates a reference to the person of a connection. It returns a reference unchanged.
 * @param {Session} session
 * @param {{id: string, name?: string, person?: string, siblings?: string[]}} p a tile, a member, or the author of a message
 * @returns {PersonRef}
 */
export function referTo(session, { id, name = "", person, siblings }) {
  if (siblings) return { id, name, person, siblings };
  const all = listConnections(session), known = all.find((c) => c.id === id), key = person ?? (known && personOf(known));
  return { id, name, person: key, siblings: all.filter((c) => c.id !== id && personOf(c) === key).map((c) => c.id) };
}

/**
 * Returns the referenced connection or, if that is lost or has ended, the person's latest one.
 * @param {Whereabouts[]} candidates
 * @param {PersonRef} ref
 */
export function chooseConnection(candidates, ref) {
  const own = candidates.filter((c) => personOf(c) === personOf(ref) || !ref.person && c.id === ref.id).reverse();
  const connected = own.filter((c) => !c.away), best = connected.length > 0 ? connected : own;
  return best.find((c) => c.id === ref.id) ?? best[0];
}

/**
 * Returns the connection that continues the referenced one, or undefined. It is never a sibling, because a moderator may
 * be removing a duplicate.
 * @param {Session} session
 * @param {PersonRef} ref
 */
export const findPerson = (session, ref) => chooseConnection(listConnections(session).filter((c) => !ref.siblings?.includes(c.id)), ref);

/**
 * Returns the target of a request that the server also applies to a person who is absent, such as a ban.
 * @param {Session} session
 * @param {PersonRef} ref
 */
export const findTarget = (session, ref) => findPerson(session, ref)?.id ?? ref.id;

/**
 * Returns the sentence that says why a person is not in the user's room.
 * @param {Session} session
 * @param {PersonRef} ref
 */
export function explainAbsence(session, ref) {
  const client = session.client(), found = findPerson(session, ref), name = found?.name || ref.name || text("people.noName");
  if (found?.place) return text(found.place === "waiting" ? "people.isWaiting" : "people.isElsewhere", { name });
  const mayBeElsewhere = !!client?.room?.groups?.length && !client.can.breakouts;
  return text(mayBeElsewhere ? "people.isNotHere" : "people.isAbsent", { name });
}

/**
 * Returns the ID for a request that needs a connected person, or throws an error for the user.
 * @param {Session} session
 * @param {PersonRef} ref
 * @param {{anyRoom?: boolean}} [options] anyRoom also accepts a person in another breakout room
 */
export function requireTarget(session, ref, { anyRoom } = {}) {
  const found = findPerson(session, ref);
  if (!found || found.place && !(anyRoom && found.place === "elsewhere")) throw new Error(explainAbsence(session, ref));
  return found.id;
}

/**
 * Returns the connection in the user's room that may get a private message for a person, or undefined.
 * @param {Session} session
 * @param {PersonRef} ref
 */
export const findRecipient = (session, ref) => chooseConnection([...session.people.values()], ref);
