// LiveKit's clients come with a token that a program of the operator has signed. The server hands
// out none, as a token opens a room whatever its passwords are.

import { text as tr } from "./texts.js";
import { Trouble, randomHex } from "./wire.js";

const utf8 = (text) => new TextEncoder().encode(text);
const base64url = (bytes) => btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

const identity = "lobby-" + randomHex(8); // of this tab, so that coming back replaces the old seat

// token returns the one given as the password, or in development mode signs one with the well-known key.
export async function token({ room, name, password }) {
  if (/^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(password.trim())) return password.trim();
  const { development } = await (await get("lobby/server.json")).json();
  if (!development || !crypto.subtle) throw new Trouble("password", tr("refused.token"));
  const claims = { iss: "devkey", sub: identity, name, exp: Math.floor(Date.now() / 1000) + 3600, video: { roomJoin: true, room, canUpdateOwnMetadata: true } };
  const text = [{ alg: "HS256", typ: "JWT" }, claims].map((part) => base64url(utf8(JSON.stringify(part)))).join(".");
  const key = await crypto.subtle.importKey("raw", utf8("secret"), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  return text + "." + base64url(new Uint8Array(await crypto.subtle.sign("HMAC", key, utf8(text))));
}

// refusal asks why a socket did not open: a browser cannot see the status of an upgrade.
export async function refusal(path, jwt) {
  const r = await get(path + "rtc/validate", { Authorization: "Bearer " + jwt });
  if (r.ok || r.status >= 500) return new Trouble("unreachable", tr("refused.unavailable"));
  const text = tr("refused.other", { reason: (await r.text()).trim() + "." });
  return r.status === 401 ? new Trouble("password", text + " " + tr("refused.otherToken")) : new Trouble("refused", text);
}

const get = (path, headers) => fetch(path, { headers }).catch(() => {
  throw new Trouble("unreachable", tr("server.unreachable"));
});
