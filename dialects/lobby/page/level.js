// Measures a microphone's level inside the browser, also while the microphone is muted.

const INTERVAL = 100; // ms

export class LevelMeter {
  #onlevel;
  /** @type {MediaStreamTrack | undefined} */
  #track;
  #stop = () => {};

  /** @param {(peak: number) => void} onlevel receives the peak amplitude, from 0 to 1, ten times a second */
  constructor(onlevel) { this.#onlevel = onlevel; }

  /** @param {MediaStreamTrack | undefined} track undefined stops the meter */
  measure(track) {
    if (track === this.#track) return;
    if (this.#track) this.#stop();
    this.#track = track;
    if (!track) return;
    const copy = Object.assign(track.clone(), { enabled: true }); // a disabled track is silent
    const context = new AudioContext(), analyser = context.createAnalyser(), samples = new Float32Array(analyser.fftSize);
    context.createMediaStreamSource(new MediaStream([copy])).connect(analyser);
    const timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      this.#onlevel(samples.reduce((peak, s) => Math.max(peak, Math.abs(s)), 0));
    }, INTERVAL);
    this.#stop = () => {
      clearInterval(timer);
      copy.stop();
      context.close();
    };
  }
}
