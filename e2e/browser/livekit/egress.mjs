// Records a room's audio into S3 with LiveKit's server SDK for Node, and prints the egress id.
// Arguments: URL, API key, secret, room, and the S3Upload as JSON.
import { setTimeout } from "node:timers/promises";
import { EgressClient, EgressStatus, EncodedFileOutput, S3Upload } from "livekit-server-sdk";

const [url, key, secret, room, s3] = process.argv.slice(2);
const client = new EgressClient(url, key, secret);
const file = new EncodedFileOutput({ filepath: "node/", output: { case: "s3", value: S3Upload.fromJsonString(s3) } });
const { egressId } = await client.startRoomCompositeEgress(room, file, { audioOnly: true });
while ((await client.listEgress({ egressId }))[0].status === EgressStatus.EGRESS_STARTING) {
  await setTimeout(50);
}
await setTimeout(3000); // the length of the recording
await client.stopEgress(egressId);
console.log(egressId);
