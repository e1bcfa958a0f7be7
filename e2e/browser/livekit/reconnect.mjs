// Reconnects @livekit/rtc-node with the largest metadata. Arguments: the proxy's port, an API key and its secret.

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { Room, RoomEvent, SimulateScenarioKind } from "@livekit/rtc-node";
import { AccessToken, RoomServiceClient } from "livekit-server-sdk";

const [port, key, secret] = process.argv.slice(2);

const sockets = [];
const relay = net.createServer((near) => {
  const far = net.connect(Number(port), "127.0.0.1");
  for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
  near.pipe(far).pipe(near);
});
await once(relay.listen(0, "127.0.0.1"), "listening");
const relayPort = relay.address().port;

const token = new AccessToken(key, secret, { identity: "ann" });
token.addGrant({ roomJoin: true, room: "r" });
const room = new Room();
room.on(RoomEvent.Disconnected, () => assert.fail("the client has disconnected"));
await room.connect(`ws://127.0.0.1:${relayPort}/livekit`, await token.toJwt());

const api = new RoomServiceClient(`http://localhost:${port}`, key, secret); // this SDK ignores a path
const profile = { metadata: "m".repeat(500_000), attributes: { notes: "a".repeat(60_000) } };
const refreshed = new Promise((resolve) => {
  const first = room.token;
  setInterval(() => room.token !== first && room.localParticipant.metadata && resolve(undefined), 50);
});
await Promise.all([refreshed, api.updateParticipant("r", "ann", profile)]);

for (const interrupt of [
  () => sockets.splice(0).forEach((socket) => socket.destroy()),
  () => room.simulateScenario(SimulateScenarioKind.SIMULATE_FULL_RECONNECT),
]) {
  await Promise.all([new Promise((resolve) => room.once(RoomEvent.Reconnected, resolve)), interrupt()]);
  const { metadata, attributes } = await api.getParticipant("r", "ann");
  assert.ok(metadata === profile.metadata && attributes.notes === profile.attributes.notes, "the metadata or the attributes are lost");
}
process.exit(0);
