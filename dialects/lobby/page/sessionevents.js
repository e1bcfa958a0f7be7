// Handles the session events of Dragoman's protocol extensions: a moderator's mute, and the reason why a session ends.

import { text } from "./texts.js";

/** The text for each reason why a session ends. */
export const endings = new Map([
  ["kicked", text("over.kicked")],
  ["banned", text("over.banned")],
  ["debriefed", text("over.debriefed")],
  ["revoked", text("over.revoked")],
  ["signed_out", text("over.signedOut")],
  ["time_limit", text("over.timeLimit")],
  ["closed", text("over.closed")],
  ["full", text("refused.full")],
]);

const DETECTION_TIME = 2500; // ms of silence, after which the server has detected that the microphone is off

/**
 * @param {{emit: (event: string, detail: object) => void, over: (why: string, message: string) => void}} client
 * @param {string} event
 */
export function handleSessionEvent(client, event) {
  const message = endings.get(event);
  if (message) client.over(event, message);
  else if (event === "muted") {
    client.emit("muted", { kind: "audio", atLeast: DETECTION_TIME });
    client.emit("problem", { text: text("moderated.off.audio") });
  }
}
