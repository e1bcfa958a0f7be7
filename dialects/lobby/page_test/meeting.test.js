import assert from "node:assert/strict";
import { test } from "node:test";
import { formatLink } from "../page/address.js";
import { measureClockOffset } from "../page/clock.js";
import { chooseScreen } from "../page/gallery.js";
import { loadAddress } from "../page/invitation.js";
import { splitLinks } from "../page/linkify.js";
import { linked } from "../page/links.js";
import { formatClientLink } from "../page/otherclients.js";
import { shortcutOf } from "../page/shortcuts.js";
import { describeChange } from "../page/presence.js";
import { rateLoss } from "../page/quality.js";
import { pickDialect } from "../page/rooms.js";
import { RoomView } from "../page/roomview.js";
import { LIVE, MUTED } from "../page/signalling.js";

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
  assert.deepEqual(linked(formatLink(page, { room: "a&b", key: "guest" })), { dialect: "", room: "a&b", key: "guest" });
  assert.equal(formatLink(page, { room: "a&b" }), "https://meet.example/?room=a%26b");
  assert.equal(formatLink(page, { invite: "code" }), "https://meet.example/?invite=code");
});

test("a dialect's client is used only if the meeting view would be refused", () => {
  const pick = (names, rights, needs) => pickDialect({ dialects: names.map((name) => ({ name, creates: true })), ...rights }, needs)?.name;
  assert.equal(pick(["asn", "nkmedia"], { by_name: true }, {}), "lobby");
  assert.equal(pick(["livekit"], {}, { granted: true }), "lobby");
  assert.equal(pick(["livekit", "nkmedia"], {}, {}), "nkmedia");
  assert.equal(pick(["ahoy"], { creates: true }, { creates: true }), "lobby");
  assert.equal(pick(["asn", "livekit"], { by_name: true }, { creates: true }), undefined);
});

test("shortcuts follow the letter on Latin layouts, and the position on others", () => {
  assert.deepEqual([["m", "Semicolon"], [",", "KeyM"], ["ь", "KeyM"]].map(([key, code]) => shortcutOf({ key, code })), ["M", ",", "M"]);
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

test("another client uses the camera only if it is on", () => {
  const video = (camera) => new URL(formatClientLink("https://meet.example/", {}, "r", { name: "ahoy" }, camera)).searchParams.get("video");
  assert.deepEqual([true, false].map(video), [null, "0"]);
});

test("the address outlasts an outage of the store, but not its revocation", async (t) => {
  Object.assign(globalThis, { history: {}, location: { href: "https://meet.example/" } });
  const state = { exists: true, room: "r" }, visit = { link: { room: "r" }, room: { ...state, meeting: {}, address: "code" } };
  t.mock.method(globalThis, "fetch", async () => Response.json(state));
  assert.equal(await loadAddress(visit), "https://meet.example/?invite=code");
  state.meeting = {};
  assert.equal(await loadAddress(visit), "https://meet.example/?room=r");
});

test("only a moderator's running screen keeps a later one off the stage", () => {
  const choose = (first, stream, second) => {
    const tiles = [], screen = { screen: true, video: LIVE };
    const view = new RoomView((_, tile) => tile.screen && tiles.push({ ...tile, dark: tile.videoMuted }), () => []);
    view.load([{ id: "a", name: "first", ...first }, { id: "b", name: "second", ...second }],
      [{ id: "1", owner: "a", video: LIVE }, { id: "2", owner: "a", ...screen, ...stream }, { id: "3", owner: "b", ...screen }]);
    return chooseScreen(tiles).name;
  };
  const moderator = { moderator: true };
  assert.equal(choose(moderator), "first");
  for (const args of [[], [moderator, {}, moderator], [moderator, { video: MUTED }], [moderator, { screen: false }], [{ ...moderator, away: true }]]) {
    assert.equal(choose(...args), "second", JSON.stringify(args));
  }
});

test("a countdown follows the server's clock", async (t) => {
  t.mock.method(Date, "now", () => 600500);
  for (const [date, offset] of [[600000, 0], [900000, 300000], [300000, -300000], [NaN, 0]]) {
    t.mock.method(globalThis, "fetch", async () => new Response(null, { headers: { Date: new Date(date).toUTCString() } }));
    assert.equal(await measureClockOffset(), offset);
  }
});
