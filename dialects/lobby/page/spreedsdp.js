// The edits that Spreed's web client makes to SDP (dialects/spreed/PROTOCOL.md 12.1). They select other code in the
// server than a browser's own SDP does, so the lobby's client makes them too.

/**
 * Removes the first RTX format, which is VP8's, but leaves its payload type in the m-line. Only Chromium gets this edit.
 * @param {RTCSessionDescriptionInit} description
 * @param {string} [userAgent]
 * @returns {RTCSessionDescriptionInit}
 */
export function editLocal({ type, sdp = "" }, userAgent = navigator.userAgent) {
  if (!userAgent.includes("Chrome/")) return { type, sdp };
  const rtx = /^a=rtpmap:(\d+) rtx\//m.exec(sdp)?.[1];
  const lines = sdp.split("\r\n").filter((line) => !line.startsWith(`a=rtpmap:${rtx} `) && !line.startsWith(`a=fmtp:${rtx} `));
  return { type, sdp: lines.join("\r\n") };
}

/**
 * Makes the browser send VP8, and Opus in stereo and without RED.
 * @param {string} sdp
 */
export function editRemote(sdp) {
  return sdp.split(/^(?=m=)/m).map(editSection).join("");
}

/** @param {string} section */
function editSection(section) {
  const [, type, codec] = /^a=rtpmap:(\d+) (opus|VP8)\//m.exec(section) ?? [];
  if (!type) return section;
  const [head, ...lines] = section.split("\r\n");
  const fields = head.split(" ");
  const reordered = [...fields.slice(0, 3), type, ...fields.slice(3).filter((other) => other !== type)];
  /** @param {string} line */
  const lacksStereo = (line) => codec === "opus" && line.startsWith(`a=fmtp:${type} `) && !/[ ;]stereo=1/.test(line);
  return [reordered.join(" "), ...lines.map((line) => (lacksStereo(line) ? line + ";stereo=1" : line))].join("\r\n");
}
