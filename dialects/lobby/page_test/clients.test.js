import assert from "node:assert/strict";
import { test } from "node:test";
import { serve } from "./server.js";
import { Frames } from "../page/wire.js";

const options = (more) => ({ path: "/x/", frames: new Frames(), room: "team", name: "Ann", password: "", stream: null, ...more });

test("NkMEDIA asks for an account where a name alone does not do", async () => {
  const { Client } = await import("../page/nkmedia.js");
  const logins = [];
  serve((m) => {
    if (m.cmd === "login") logins.push(m.data);
    return m.tid && { result: "error", tid: m.tid, data: { code: 100030, error: "Unauthorized" } };
  });
  await assert.rejects(new Client(options()).join(), { code: "account" });
  await assert.rejects(new Client(options({ account: { user: "jmueller", password: "secret" }, password: "of the room" })).join(), { code: "account" });
  assert.deepEqual(logins, [{ user: "Ann", pass: "lobby" }, { user: "jmueller", pass: "secret" }]);
});

test("asn asks for an account to open a room", async () => {
  const { Client } = await import("../page/asn.js");
  const given = [];
  serve(({ invoke: i }) => {
    if (i.operationName !== "asnRequestAuthToken") return { error: { invokedID: i.invokeID, error: { iErrorDetail: 404, u8sErrorString: "no such conference" } } };
    given.push(atob(atob(i.authentication.auth.authdata)));
    return { reject: { invokedID: { invokedID: i.invokeID }, reject: { invokeProblem: 10 }, details: "no such account" } };
  });
  await assert.rejects(new Client(options()).join(), { code: "account" });
  await assert.rejects(new Client(options({ account: { user: "jmueller", password: "secret" } })).join(), { code: "account" });
  assert.deepEqual(given, ["Ann:", "jmueller:secret"]);
});

test("asn asks for the room's password and sends it", async () => {
  const { Client } = await import("../page/asn.js");
  const given = [];
  serve(({ invoke: i }) => {
    given.push(i.argument.u8sPassword);
    return { error: { invokedID: i.invokeID, error: { iErrorDetail: 401, u8sErrorString: "the room needs a password" } } };
  });
  await assert.rejects(new Client(options()).join(), { code: "password" });
  await assert.rejects(new Client(options({ password: "1234" })).join(), { code: "password" });
  assert.deepEqual(given, [undefined, "1234"]);
});

test("asn says whether the room is full or the password was guessed too often", async () => {
  const { Client } = await import("../page/asn.js");
  for (const text of ["the room is full: it takes 2 people", "there were too many attempts: try again in a minute"]) {
    serve(({ invoke: i }) => ({ error: { invokedID: i.invokeID, error: { iErrorDetail: 429, u8sErrorString: text } } }));
    await assert.rejects(new Client(options()).join(), { code: "full", message: text[0].toUpperCase() + text.slice(1) + "." });
  }
});

test("a client whose server goes away says that it is lost", async () => {
  const { Client } = await import("../page/ahoy.js");
  const sockets = serve((m) => ({ messageType: m.messageType.replace("_request", "_response"), status: 200, transactionID: m.transactionID, memberID: "a", members: [] }));
  const c = new Client(options()), over = new Promise((r) => c.on("over", r));
  await c.join();
  sockets.at(-1).close(1001);
  assert.equal((await over).why, "lost");
});

test("clients of every protocol show that the server restarts, and take nobody else for it", async () => {
  const text = "The server restarts in a minute.", guest = { contact: { u8sDisplayName: "Bob" }, media: [] };
  const party = (value) => ({ ...guest, u8sPartyID: "p", contact: { u8sDisplayName: text.slice(0, -1) }, properties: [{ key: "dialect", value }] });
  const user = (Id, Ua) => ({ Id, Ua, Status: { displayName: "Server" } }), chat = { To: "", Chat: { Message: text } };
  for (const [name, say, others] of [
    ["k3k", (c) => c.said({ id: "1", source: "s", scope: "global", content: text, notice: true }), (c) => c.said({ id: "2", source: "b", scope: "global", content: text })],
    ["nkmedia", (c) => c.said({ msg_id: 0, user_id: "Server", text }), (c) => c.said({ msg_id: 1, user_id: "Server", text })],
    ["asn", (c) => c.know(party("server")), (c) => c.know(party("ahoy"))],
    ["spreed", (c) => { c.joined(user("~s", "Dragoman (server)")); c.chatted(chat, "~s"); }, (c) => { c.joined(user("b", "Dragoman (server)")); c.chatted(chat, "b"); }],
  ]) {
    const { Client } = await import(`../page/${name}.js`);
    const c = new Client(options()), told = [];
    c.on("notice", (x) => told.push(x.text));
    say(c);
    assert.deepEqual(told, [text], name);
    others(c);
    assert.equal(told.length, 1, name);
  }
  const { Client } = await import("../page/ahoy.js");
  const sockets = serve((m) => ({ messageType: m.messageType.replace("_request", "_response"), status: 200, transactionID: m.transactionID, memberID: "a", members: [] }));
  const c = new Client(options()), told = new Promise((r) => c.on("notice", r));
  await c.join();
  const say = (fields) => sockets.at(-1).onmessage({ data: JSON.stringify({ messageType: "CHAT_MESSAGE_indication", from: { name: "Server", memberID: "s" }, message: { text: JSON.stringify({ chat: text }) }, ...fields }) });
  say({ notice: true });
  assert.equal((await told).text, text);
});
