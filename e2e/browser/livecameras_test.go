//go:build long && !race

package browser

import (
	"fmt"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/e2e/node"
)

// withSpeech replaces a page's microphone with quiet noise. Speech is added while window.speech.gain is not 0.
const withSpeech = `(() => {
	const get = navigator.mediaDevices.getUserMedia;
	navigator.mediaDevices.getUserMedia = async (wanted) => {
		const context = new AudioContext(), out = context.createMediaStreamDestination(), noise = context.createBuffer(1, 48000, 48000);
		noise.copyToChannel(Float32Array.from({ length: 48000 }, () => 0.002 * (Math.random() - 0.5)), 0);
		const said = await context.decodeAudioData(Uint8Array.from(atob(%q), (c) => c.charCodeAt(0)).buffer);
		(window.speech = new GainNode(context, { gain: 0 })).connect(out);
		for (const [buffer, to] of [[noise, out], [said, window.speech]]) {
			const source = new AudioBufferSourceNode(context, { buffer, loop: true });
			source.connect(to);
			source.start();
		}
		return new MediaStream([...out.stream.getTracks(), ...(await get(wanted)).getVideoTracks()]);
	};
})()`

// With one live camera, a viewer of each dialect decodes the video of the speaker, and stills of the third participant.
func TestLiveCameras(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Limits.LiveCameras = 1 }})
	var all []*guest
	for _, dialect := range []string{"ahoy", "nkmedia", "spreed"} {
		g := openForCrowd(t, &chromium, n, dialect, dialect)
		g.run(fmt.Sprintf(withSpeech, speech(t, "Are there any questions?")))
		all = append(all, g.join())
	}
	for i, speaker := range all {
		a, b := all[(i+1)%3], all[(i+2)%3]
		speaker.run(`window.speech.gain.value = 1`)
		together([]*guest{a, b}, "has video of only "+speaker.name, func(g *guest) func(stats) error {
			return videoAndStills(g, speaker, map[*guest]*guest{a: b, b: a}[g])
		})
		speaker.run(`window.speech.gain.value = 0`)
	}
}

// videoAndStills is met after a period in which g has decoded many frames of speaker, and only stills of other.
func videoAndStills(g, speaker, other *guest) func(stats) error {
	const period = 7 * time.Second // includes at least one still
	var since time.Time
	var video, stills int
	result := fmt.Errorf("less than %s measured", period)
	return func(s stats) error {
		v, err := s.find(speaker.name, false)
		if err != nil {
			return err
		}
		o, err := s.find(other.name, false)
		if err != nil {
			return err
		}
		if time.Since(since) < period {
			return result
		}
		if video, stills = v.Frames-video, o.Frames-stills; !since.IsZero() {
			result = fmt.Errorf("%d frames of %s and %d of %s", video, speaker.name, stills, other.name)
			if g.Log(g.name, result); video >= 20 && stills >= 1 && stills <= 3 && o.Seen {
				return nil
			}
		}
		since, video, stills = time.Now(), v.Frames, o.Frames
		return result
	}
}
