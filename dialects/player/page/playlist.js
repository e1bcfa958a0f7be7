// Reads the server's HLS playlist (RFC 8216), and the codecs of its initialization segment.

/**
 * @typedef {object} Segment
 * @property {string} uri
 * @property {string} init the URI of its initialization segment
 * @property {number} sequence
 * @property {string} timeline the same for segments whose timestamps continue
 */

/**
 * @param {string} text
 * @returns {{segments: Segment[], ended: boolean}}
 */
export function parsePlaylist(text) {
  const segments = [];
  let init = "", sequence = 0, discontinuity = 0, ended = false;
  for (const line of text.split(/\r?\n/)) {
    const [tag, value = ""] = line.split(/:(.*)/);
    if (tag === "#EXT-X-MEDIA-SEQUENCE") sequence = Number(value);
    else if (tag === "#EXT-X-DISCONTINUITY-SEQUENCE") discontinuity = Number(value);
    else if (tag === "#EXT-X-DISCONTINUITY") discontinuity++;
    else if (tag === "#EXT-X-MAP") init = /URI="([^"]*)"/.exec(value)?.[1] ?? "";
    else if (tag === "#EXT-X-ENDLIST") ended = true;
    else if (line && !line.startsWith("#")) segments.push({ uri: line, init, sequence: sequence++, timeline: `${discontinuity} ${init}` });
  }
  return { segments, ended };
}

/**
 * Returns the type of a SourceBuffer for H.264 and AAC-LC (RFC 6381).
 * @param {ArrayBuffer} init
 */
export function findMediaType(init) {
  const bytes = new Uint8Array(init), boxes = String.fromCharCode(...bytes.subarray(0, 8192)), at = boxes.indexOf("avcC");
  const profile = [...bytes.subarray(at + 5, at + 8)].map((b) => b.toString(16).padStart(2, "0")).join("");
  return `video/mp4; codecs="${[at >= 0 && "avc1." + profile, boxes.includes("mp4a") && "mp4a.40.2"].filter(Boolean).join(",")}"`;
}
