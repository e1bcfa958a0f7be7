// The sound for a guest who enters the waiting room, and for testing the speaker. Both use the chosen speaker.

const MIN_INTERVAL = 5000; // ms

let last = -Infinity;
let speaker = "";

/** @param {string} deviceId empty for the default speaker */
export function useSpeaker(deviceId) { speaker = deviceId; }

export function playChime() {
  if (performance.now() - last < MIN_INTERVAL) return;
  last = performance.now();
  const tones = [660, 880], playOnDefault = () => {
    const context = new AudioContext();
    playTones(context, context.destination, tones);
  };
  if (speaker && speaker !== "default") playOnSpeaker(tones).catch(playOnDefault); // the speaker may just have been unplugged
  else playOnDefault();
}

export const testSpeaker = () => playOnSpeaker([523, 659, 784, 1047]);

/**
 * Plays tones through an audio element, as the participants are played. Only Chromium can choose an AudioContext's speaker.
 * @param {number[]} frequencies in Hz
 */
async function playOnSpeaker(frequencies) {
  const audio = new Audio();
  if (speaker) await audio.setSinkId?.(speaker);
  const context = new AudioContext(), output = context.createMediaStreamDestination();
  audio.srcObject = output.stream;
  playTones(context, output, frequencies);
  await audio.play();
}

/**
 * @param {AudioContext} context is closed afterwards
 * @param {AudioNode} output
 * @param {number[]} frequencies in Hz
 */
function playTones(context, output, frequencies) {
  for (const [i, frequency] of frequencies.entries()) {
    const start = 0.1 + 0.2 * i, tone = new OscillatorNode(context, { frequency }), volume = new GainNode(context, { gain: 0 });
    volume.gain.setTargetAtTime(0.15, start, 0.005).setTargetAtTime(0, start + 0.03, 0.12);
    tone.connect(volume).connect(output);
    tone.start(start);
  }
  setTimeout(() => context.close(), 2000);
}
