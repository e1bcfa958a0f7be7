import assert from "node:assert/strict";
import { test } from "node:test";
import { ContactClock, isNewMeeting } from "../page/absencerules.js";

const MINUTE = 60000;

function startClock(t) {
  let now = 1e12;
  t.mock.method(Date, "now", () => now);
  const clock = new ContactClock();
  const run = (total, step, connected = true) => {
    for (let passed = 0; passed < total; passed += step) {
      now += step;
      clock.noteTick();
      if (connected) clock.noteContact();
    }
    return now - clock.lastContact;
  };
  return { clock, run, setBack: (ms) => { now -= ms; } };
}

test("frames that were buffered during sleep do not end the absence, also over several brief wakes", (t) => {
  const { clock, run } = startClock(t);
  for (let wakes = 1; wakes <= 3; wakes++) {
    run(10 * MINUTE, 10 * MINUTE);
    assert.ok(run(5000, 1000) > wakes * 10 * MINUTE);
  }
  assert.ok(clock.hasSlept);
});

test("an outage is an absence without sleep", (t) => {
  const { clock, run } = startClock(t);
  assert.equal(run(120 * MINUTE, 1000), 0);
  assert.equal(run(5 * MINUTE, 1000, false), 5 * MINUTE);
  assert.ok(!clock.hasSlept);
});

test("a background tab with slow timers, or a corrected clock, is not absent", (t) => {
  const { clock, run, setBack } = startClock(t);
  assert.equal(run(120 * MINUTE, MINUTE), 0);
  run(60 * MINUTE, 60 * MINUTE);
  assert.equal(run(20000, 1000), 0);
  setBack(60 * MINUTE);
  assert.equal(run(20000, 1000), 0);
  assert.ok(!clock.hasSlept);
});

test("only other people start a new meeting", () => {
  const ben = { id: "b", name: "Ben" }, returned = { id: "b2", name: "Ben" }, stranger = { id: "s", name: "Sue" };
  for (const [what, want, before, arrival] of [
    ["the meeting has continued with a late joiner", false, { slept: true }, { meeting: "1", members: [ben, stranger] }],
    ["the next meeting has overlapped the sleeper's", true, { slept: true }, { meeting: "1", members: [stranger] }],
    ["the sleeper's first guest has come", false, { slept: true, wasAlone: true }, { meeting: "1", members: [stranger] }],
    ["strangers are in breakout rooms", true, { slept: true }, { members: [], hasBreakouts: true }],
    ["strangers meet after an outage of 100 s", true, { absence: 100000 }, { members: [stranger] }],
    ["the next meeting has overlapped during an outage", true, {}, { meeting: "1", members: [stranger] }],
    ["a late joiner is first after a failover", false, { absence: 40000 }, { members: [stranger] }],
    ["strangers meet after sleep", true, { slept: true }, { members: [stranger] }],
    ["strangers meet after an outage", true, {}, { members: [stranger] }],
    ["the host meets the next guest", true, { slept: true }, { members: [returned, stranger] }],
    ["another sleeper has woken first", true, { slept: true }, { members: [ben, stranger] }],
    ["strangers meet where the sleeper was alone", true, { slept: true, wasAlone: true }, { members: [stranger] }],
    ["strangers meet after sleep and a restart", true, { slept: true }, { members: [stranger], restarted: true }],
    ["the room is empty", false, { slept: true }, { members: [] }],
    ["the same people meet again", false, { slept: true }, { members: [returned] }],
    ["a restart during sleep, and a late joiner", false, { slept: true }, { members: [returned, stranger], restarted: true }],
    ["a late joiner is first after a restart", false, {}, { members: [stranger], restarted: true }],
    ["an outage of the site, and a late joiner", false, {}, { members: [returned, stranger] }],
    ["a lecturer's outage before the first student", false, { wasAlone: true }, { members: [stranger] }],
    ["a server without the token has a known participant", false, { slept: true }, { meeting: undefined, members: [ben, stranger] }],
    ["a server without the token has strangers", true, { slept: true, meeting: undefined }, { meeting: undefined, members: [stranger] }],
  ]) {
    const state = { meeting: "1", known: new Set(["b", "Ben"]), wasAlone: false, slept: false, absence: 5 * MINUTE, ...before };
    assert.equal(isNewMeeting(state, { meeting: "2", ...arrival }), want, what);
  }
});
