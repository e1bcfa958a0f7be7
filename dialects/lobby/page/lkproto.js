// The part of LiveKit's protobuf messages that the lobby uses. A message type maps field numbers
// to [name, type]; a type in brackets is repeated. Other fields are skipped, tokens among them.

const INT = "int", BOOL = "bool", TEXT = "text";

export const CAMERA = 1, MICROPHONE = 2, SCREEN = 3, SCREEN_AUDIO = 4; // TrackSource

const Description = { 1: ["type", TEXT], 2: ["sdp", TEXT], 3: ["id", INT], 4: ["midToTrackId", [{ 1: ["key", TEXT], 2: ["value", TEXT] }]] };
const Mute = { 1: ["sid", TEXT], 2: ["muted", BOOL] };
const Leave = { 2: ["reason", INT], 3: ["action", INT] };
const Track = { 1: ["sid", TEXT], 2: ["type", INT], 4: ["muted", BOOL], 9: ["source", INT] };
const Attribute = { 1: ["key", TEXT], 2: ["value", TEXT] };
const Participant = {
  1: ["sid", TEXT], 2: ["identity", TEXT], 3: ["state", INT], 4: ["tracks", [Track]], 9: ["name", TEXT],
  11: ["permission", { 1: ["canSubscribe", BOOL], 2: ["canPublish", BOOL], 3: ["canPublishData", BOOL], 10: ["canUpdateMetadata", BOOL] }],
  15: ["attributes", [Attribute]],
};
const AddTrack = { 1: ["cid", TEXT], 3: ["type", INT], 4: ["width", INT], 5: ["height", INT], 6: ["muted", BOOL], 8: ["source", INT] };

export const SignalRequest = {
  1: ["offer", Description], 2: ["answer", Description], 3: ["trickle", { 1: ["candidateInit", TEXT], 2: ["target", INT] }],
  4: ["addTrack", AddTrack], 5: ["mute", Mute], 7: ["trackSetting", { 1: ["trackSids", [TEXT]], 3: ["disabled", BOOL], 4: ["quality", INT] }],
  8: ["leave", Leave], 14: ["ping", INT], 15: ["updateMetadata", { 3: ["attributes", [Attribute]] }],
};

export const SignalResponse = {
  1: ["join", {
    1: ["room", { 1: ["sid", TEXT], 2: ["name", TEXT] }], 2: ["participant", Participant], 3: ["otherParticipants", [Participant]],
    5: ["iceServers", [{ 1: ["urls", [TEXT]], 2: ["username", TEXT], 3: ["credential", TEXT] }]], 11: ["pingInterval", INT],
  }],
  2: ["answer", Description], 3: ["offer", Description], 5: ["update", { 1: ["participants", [Participant]] }],
  6: ["trackPublished", { 1: ["cid", TEXT], 2: ["track", Track] }], 8: ["leave", Leave], 9: ["mute", Mute],
  10: ["speakersChanged", { 1: ["speakers", [{ 1: ["sid", TEXT], 3: ["active", BOOL] }]] }],
  13: ["streamStateUpdate", { 1: ["streamStates", [{ 2: ["trackSid", TEXT], 3: ["state", INT] }]] }],
  17: ["trackUnpublished", { 1: ["trackSid", TEXT] }], 18: ["pong", INT],
  22: ["requestResponse", { 2: ["reason", INT], 3: ["message", TEXT], 5: ["addTrack", AddTrack] }],
};

export const DataPacket = {
  4: ["participantIdentity", TEXT], 5: ["destinationIdentities", [TEXT]],
  13: ["streamHeader", { 1: ["streamId", TEXT], 2: ["timestamp", INT], 3: ["topic", TEXT], 4: ["mimeType", TEXT], 9: ["textHeader", {}] }],
  14: ["streamChunk", { 1: ["streamId", TEXT], 2: ["chunkIndex", INT], 3: ["content", TEXT] }],
  15: ["streamTrailer", { 1: ["streamId", TEXT] }],
};

const VARINT = 0, FIXED64 = 1, DELIMITED = 2; // wire types; the only other one is four bytes long

// Division, because times do not fit into the 32 bits of a shift.
const varint = (n) => (n < 128 ? [n] : [128 + n % 128, ...varint(Math.floor(n / 128))]);

export function encode(type, message) {
  return Uint8Array.from(Object.entries(type).flatMap(([number, [name, field]]) => [message[name] ?? []].flat().flatMap((value) => {
    const [of] = [field].flat();
    if (of === INT || of === BOOL) return [...varint(number * 8 + VARINT), ...varint(Number(value))];
    const bytes = of === TEXT ? new TextEncoder().encode(value) : encode(of, value);
    return [...varint(number * 8 + DELIMITED), ...varint(bytes.length), ...bytes];
  })));
}

// decode leaves out what is absent on the wire: zero, false, and empty texts and lists.
export function decode(type, bytes) {
  const message = {};
  let at = 0;
  const number = () => {
    for (let n = 0, scale = 1; at < bytes.length; scale *= 128) {
      n += bytes[at] % 128 * scale;
      if (bytes[at++] < 128) return n;
    }
    throw new Error("truncated protobuf message");
  };
  const take = (n) => bytes.subarray(at, at += n);
  while (at < bytes.length) {
    const tag = number(), wire = tag % 8;
    const raw = wire === VARINT ? number() : take(wire === DELIMITED ? number() : wire === FIXED64 ? 8 : 4);
    const [name, field] = type[Math.floor(tag / 8)] || [];
    if (!name) continue;
    const [of] = [field].flat();
    const value = of === INT ? raw : of === BOOL ? raw !== 0 : of === TEXT ? new TextDecoder().decode(raw) : decode(of, raw);
    if (Array.isArray(field)) (message[name] ||= []).push(value);
    else message[name] = value;
  }
  return message;
}
