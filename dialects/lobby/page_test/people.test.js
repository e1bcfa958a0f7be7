import assert from "node:assert/strict";
import { test } from "node:test";
import { explainAbsence, findPerson, findRecipient, findTarget, referTo, requireTarget } from "../page/people.js";

/** Returns a session whose room and other rooms a test can replace. */
function mockSession(...present) {
  const client = { can: { breakouts: true }, outside: [], listOutside: () => client.outside };
  const session = { client: () => client, show: (...all) => { session.people = new Map(all.map((p) => [p.id, p])); } };
  session.show(...present);
  return session;
}

const ann = { id: "a1", name: "Ann" }, reloaded = { id: "a2", person: "a1", name: "Ann" }, namesake = { id: "n", name: "Ann" };

test("a stored reference follows a reload, but not to a namesake or to the next user of the ID", () => {
  const session = mockSession(ann), ref = JSON.parse(JSON.stringify(referTo(session, ann)));
  session.show(namesake, { id: "a1", person: "other", name: "Bob" });
  assert.equal(findRecipient(session, ref), undefined);
  assert.throws(() => requireTarget(session, ref), /Ann is not in the meeting/);
  session.show(namesake, reloaded);
  assert.equal(findRecipient(session, ref), reloaded);
  assert.equal(requireTarget(session, ref), "a2");
});

test("a reference prefers a new connection to its lost one", () => {
  const session = mockSession(ann), ref = referTo(session, ann);
  session.show({ ...ann, away: true });
  assert.equal(findTarget(session, ref), "a1");
  session.show({ ...ann, away: true }, reloaded);
  assert.equal(findTarget(session, ref), "a2");
});

test("an action for a duplicate does not pass to the other connection, but a message does", () => {
  const session = mockSession(ann, reloaded), ref = referTo(session, ann);
  session.show(reloaded);
  assert.equal(findPerson(session, ref), undefined);
  assert.equal(findTarget(session, ref), "a1");
  assert.equal(findRecipient(session, ref), reloaded);
});

test("a reference follows a move", () => {
  const session = mockSession(ann), ref = referTo(session, ann);
  session.show();
  session.client().outside = [{ ...reloaded, place: "elsewhere" }];
  assert.equal(requireTarget(session, ref, { anyRoom: true }), "a2");
  assert.throws(() => requireTarget(session, ref), /another room/);
  session.client().outside = [{ ...reloaded, place: "waiting" }];
  assert.throws(() => requireTarget(session, ref, { anyRoom: true }), /waiting room/);
  Object.assign(session.client(), { outside: [], can: {}, room: { groups: [{}] } });
  assert.equal(explainAbsence(session, ref), "Ann is not in this room.");
});
