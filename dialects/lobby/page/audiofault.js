// The banner that shows the user's audio fault, as the server has measured it.

import { hideBanner, showBanner } from "./notices.js";
import { text } from "./texts.js";

/** @type {Record<string, import("./texts.js").TextKey | undefined>} */
const texts = { not_heard: "audio.notHeard", not_hearing: "audio.notHearing", no_audio: "audio.neither", not_connected: "audio.notConnected" };

/** @param {string} fault empty hides the banner */
export function showAudioFault(fault) {
  const key = texts[fault];
  if (key) showBanner("audio", `${text(key)} ${text("audio.advice")}`);
  else hideBanner("audio");
}
