import assert from "node:assert/strict";
import { test } from "node:test";
import { invitationLink } from "../page/invitation.js";
import { splitLinks } from "../page/linkify.js";
import { linked } from "../page/links.js";
import { describeChange } from "../page/presence.js";
import { rateLoss } from "../page/quality.js";
import { pickDialect } from "../page/rooms.js";

test("only web addresses become links, and no text is lost", () => {
  for (const [message, links] of [
    ["See https://example.org/a.", ["https://example.org/a"]],
    ["(https://example.org/a_(b)), http://example.com", ["https://example.org/a_(b)", "http://example.com/"]],
    ["javascript:alert(1) <a href=x> https://", []],
    ["https://bank.example@other.example/", []],
  ]) {
    const parts = splitLinks(message);
    assert.deepEqual(parts.flatMap((p) => p.href ?? []), links);
    assert.equal(parts.map((p) => p.text).join(""), message);
  }
});

test("an invitation has neither the user's name nor the moderator's key", () => {
  const page = "https://meet.example/?room=a%26b&name=Mona&autojoin=1#key=moderator";
  assert.deepEqual(linked(invitationLink(page, { room: "a&b", guestKey: "guest" })), { dialect: "", room: "a&b", key: "guest" });
  assert.equal(invitationLink(page, { room: "a&b" }), "https://meet.example/?room=a%26b");
  assert.equal(invitationLink(page, { invite: "code" }), "https://meet.example/?invite=code");
});

test("the page picks the dialect that can do most", () => {
  const pick = (names, needs) => pickDialect(names.map((name) => ({ name, creates: name !== "k3k" })), needs)?.name;
  assert.equal(pick(["ahoy", "livekit", "k3k"]), "k3k");
  assert.equal(pick(["ahoy", "k3k"], { creates: true }), "ahoy");
  assert.equal(pick(["livekit", "k3k"], { creates: true }), undefined);
  assert.equal(pick(["asn", "nkmedia"]), "asn");
  assert.equal(pick(["asn", "nkmedia"], { waits: true }), "nkmedia");
});

test("joins, leaves and hands are announced, and a crowd is counted", () => {
  const room = (...names) => new Map(names.map((name) => [name[0], { name: name[0], hand: name.endsWith("!") }]));
  assert.deepEqual(describeChange(room("A", "B"), room("A!", "C")), ["C joined.", "B left.", "A raised a hand."]);
  assert.deepEqual(describeChange(room("A!"), room("A!", "B", "C", "D", "E")), ["4 participants joined."]);
});

test("quality follows the loss since the last measurement", () => {
  const before = { packets: 1000, lost: 500 };
  assert.deepEqual([[100, 0], [100, 5], [100, 20], [5, 5]].map(([packets, lost]) => rateLoss(before, { packets: 1000 + packets, lost: 500 + lost })),
    ["good", "fair", "poor", undefined]);
});
