// The sound for a guest who enters the waiting room, and for testing the speaker.

const MIN_INTERVAL = 5000; // ms

let last = -Infinity;

export function playChime() {
  if (performance.now() - last < MIN_INTERVAL) return;
  last = performance.now();
  const context = new AudioContext();
  playTones(context, context.destination, [660, 880]);
}

/**
 * Plays tones through an audio element, as the participants are played.
 * @param {string} deviceId empty for the default speaker
 */
export async function testSpeaker(deviceId) {
  const context = new AudioContext(), output = context.createMediaStreamDestination(), audio = new Audio();
  audio.srcObject = output.stream;
  playTones(context, output, [523, 659, 784, 1047]);
  if (deviceId) await audio.setSinkId?.(deviceId);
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
