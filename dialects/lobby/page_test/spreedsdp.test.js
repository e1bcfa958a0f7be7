import assert from "node:assert/strict";
import { test } from "node:test";
import { editLocal, editRemote } from "../page/spreedsdp.js";

const rtx = "a=rtpmap:97 rtx/90000\r\na=fmtp:97 apt=96\r\n";
const sdp = "v=0\r\nm=audio 9 RTP/SAVPF 63 111\r\na=rtpmap:63 red/48000/2\r\na=rtpmap:111 opus/48000/2\r\na=fmtp:111 sprop-stereo=1\r\n" +
  `m=video 9 RTP/SAVPF 98 99 96 97\r\na=rtpmap:96 VP8/90000\r\n${rtx}a=rtpmap:98 VP9/90000\r\na=rtpmap:99 rtx/90000\r\na=fmtp:99 apt=98\r\n`;

test("only Chromium loses RTX, and only for VP8", () => {
  assert.deepEqual(editLocal({ type: "offer", sdp }, "HeadlessChrome/140"), { type: "offer", sdp: sdp.replace(rtx, "") });
  assert.equal(editLocal({ type: "offer", sdp }, "Firefox/140").sdp, sdp);
});

test("a remote SDP gets stereo Opus and VP8 first", () => {
  const edited = sdp.replace("63 111", "111 63").replace("98 99 96", "96 98 99").replace("stereo=1", "stereo=1;stereo=1");
  assert.equal(editRemote(sdp), edited);
  assert.equal(editRemote(edited), edited);
});
