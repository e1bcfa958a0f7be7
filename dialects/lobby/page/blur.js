// The browser's own background blur, from W3C Media Capture and Streams Extensions.

/**
 * Reports whether the page can switch the blur. With one value, only the operating system can.
 * @param {MediaStreamTrack} [track]
 */
export const canBlur = (track) => Object(track?.getCapabilities?.()).backgroundBlur?.length === 2;

/** @param {MediaStreamTrack} [track] */
export const isBlurred = (track) => !!Object(track?.getSettings()).backgroundBlur;

/**
 * @param {MediaStreamTrack} track
 * @param {boolean} on
 */
export async function applyBlur(track, on) {
  if (!canBlur(track) || isBlurred(track) === on) return;
  const blur = { backgroundBlur: on };
  // Chromium rejects a mix of effects and sizes.
  await track.applyConstraints({ ...track.getConstraints(), ...blur }).catch(() => track.applyConstraints(blur));
}
