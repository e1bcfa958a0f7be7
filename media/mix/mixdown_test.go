package mix

import (
	"bytes"
	"testing"
	"time"

	"github.com/thesyncim/gopus"
)

// toneTrack has a tone in each channel for half a second. One packet is lost, one is invalid and one is missing.
func toneTrack(start time.Duration, left, right, amplitude float64) Track {
	return Track{Start: start, Packets: func(yield func(time.Duration, []byte) bool) {
		e, _ := newStereoEncoder()
		frame, payload := make([]float32, stereoFrame), make([]byte, maxPayload)
		for i := range frame {
			frame[i] = float32(tone([]float64{left, right}[i%2], amplitude)(float64(i/2) / clockRate))
		}
		for i := range 25 {
			n, _ := e.encode(frame, payload)
			packet := bytes.Clone(payload[:n])
			if damaged := map[int][]byte{2: {0xf8}, 4: {0xfb, 0xff}}[i]; damaged != nil {
				packet = damaged
			}
			if i != 6 && !yield(time.Duration(i)*FrameDuration, packet) {
				return
			}
		}
	}}
}

func TestMixdown(t *testing.T) {
	all := []float64{400, 700, 1100, 1500, 2500}
	mono := func(hertz, amplitude float64) Track { return toneTrack(time.Second, hertz, hertz, amplitude) }
	for name, c := range map[string]struct {
		tracks      []Track
		left, right []float64
		stereo      bool
	}{
		"one after another": {[]Track{mono(400, 0.1), toneTrack(0, 700, 700, 0.1)}, all[:1], all[:1], false},
		"loudest four":      {[]Track{mono(400, 0.07), mono(700, 0.15), mono(1100, 0.15), mono(1500, 0.15), mono(2500, 0.15)}, all[1:], all[1:], false},
		"stereo":            {[]Track{mono(700, 0.1), toneTrack(time.Second, 1500, 2500, 0.1)}, []float64{700, 1500}, []float64{700, 2500}, true},
	} {
		t.Run(name, func(t *testing.T) {
			d, _ := newStereoDecoder()
			sides, pcm, stereo := [2]sink{{rate: clockRate}, {rate: clockRate}}, make([]float32, stereoFrame), false
			err := Mixdown(c.tracks, func(_ time.Duration, packet []byte) error {
				err := d.decode(packet, pcm)
				stereo = gopus.ParseTOC(packet[0]).Stereo
				for i, v := range pcm {
					sides[i%2].pcm = append(sides[i%2].pcm, v)
				}
				return err
			})
			if n := len(sides[0].pcm); err != nil || stereo != c.stereo || n != 1500*millisecond {
				t.Fatalf("%v; stereo %t; %d samples", err, stereo, n)
			}
			sides[0].expect(t, all, c.left...)
			sides[1].expect(t, all, c.right...)
		})
	}
}

// The levels contradict the audio, which shows the tracks that were decoded.
func TestMixdownDecodesOnlySelectedTracks(t *testing.T) {
	all := []float64{400, 700, 1100, 1500, 2500}
	for name, c := range map[string]struct {
		level func(time.Duration) (uint8, bool) // of the loudest track
		want  []float64
	}{
		"quiet":          {func(time.Duration) (uint8, bool) { return 60, true }, all[1:]},
		"unknown":        {func(time.Duration) (uint8, bool) { return 60, false }, all[:4]},
		"starts to talk": {func(at time.Duration) (uint8, bool) { return 60 - 50*uint8(min(at/(2*selectionLead), 1)), true }, all[:4]},
	} {
		t.Run(name, func(t *testing.T) {
			var tracks []Track
			for i, hertz := range all {
				tracks = append(tracks, toneTrack(0, hertz, hertz, []float64{0.15, 0.15, 0.15, 0.15, 0.09}[i]))
				tracks[i].Level = func(time.Duration) (uint8, bool) { return uint8(20 + i), true }
			}
			tracks[0].Level = c.level
			d, _ := newOpusDecoder(clockRate)
			heard, pcm := sink{rate: clockRate}, make([]float32, frameTicks)
			err := Mixdown(tracks, func(_ time.Duration, packet []byte) error {
				err := d.decode(packet, pcm)
				heard.pcm = append(heard.pcm, pcm...)
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			heard.expect(t, all, c.want...)
		})
	}
}
