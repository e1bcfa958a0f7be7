// The sound for a guest who enters the waiting room.

const MIN_INTERVAL = 5000; // ms

let last = -Infinity;

export function playChime() {
  if (performance.now() - last < MIN_INTERVAL) return;
  last = performance.now();
  const context = new AudioContext();
  for (const [start, frequency] of [[0.1, 660], [0.3, 880]]) {
    const tone = new OscillatorNode(context, { frequency }), volume = new GainNode(context, { gain: 0 });
    volume.gain.setTargetAtTime(0.15, start, 0.005).setTargetAtTime(0, start + 0.03, 0.12);
    tone.connect(volume).connect(context.destination);
    tone.start(start);
  }
  setTimeout(() => context.close(), 2000);
}
