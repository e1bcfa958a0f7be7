import assert from "node:assert/strict";
import { test } from "node:test";
import { explainDenial } from "../page/denial.js";

test("a refused visitor is asked only for a password that the room has", async (t) => {
  let state;
  t.mock.method(globalThis, "fetch", async () => Response.json(state));
  for (const dialect of ["ahoy", "nkmedia", "spreed"]) {
    state = { exists: true, no_password: true };
    assert.match(await explainDenial(dialect, { room: "a" }, {}), /does not admit you|may not enter/);
    assert.match(await explainDenial(dialect, { room: "a", key: "k" }, {}), /does not admit you|may not enter/);
    state = { exists: true, password: true };
    assert.equal(await explainDenial(dialect, { room: "a" }, { no_password: true }), "");
    state = { exists: true, link_invalid: true };
    assert.match(await explainDenial(dialect, { room: "a", key: "k" }, {}), /expired or was revoked/);
  }
  assert.equal(await explainDenial("livekit", { room: "a" }, { no_password: true }), "");
});
