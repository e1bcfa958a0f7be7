package mix

import (
	"testing"

	"github.com/thesyncim/gopus"
)

// Mono inputs, with loss, are in both channels of mono packets. A stereo input keeps its sides.
func TestStereo(t *testing.T) {
	withMixer(t, Config{Stereo: true, Bitrate: 48000}, func(t *testing.T, m *Mixer) {
		d, _ := m.decoders.create()
		sides, pcm, stereo := [2]sink{{rate: clockRate}, {rate: clockRate}}, make([]float32, m.size), false
		m.AddListener(ListenerConfig{Codec: Opus, All: true, Write: func(f Frame) {
			if err := d.decode(f.Payload, pcm); err != nil {
				t.Error(err)
			}
			stereo = gopus.ParseTOC(f.Payload[0]).Stereo
			for i, v := range pcm {
				sides[i%2].pcm = append(sides[i%2].pcm, v)
			}
		}})
		all := []float64{400, 700, 1500, 2500}
		mono, s := m.AddInput(), newSender(t, Opus, tone(400, 0.1))
		_, call := addTone(t, m, PCMA, 700, 0.1)
		play(m, 50, func(i int) {
			if p := s.next(); i != 15 && i != 16 {
				mono.Write(p)
			}
			call()
		})
		sides[0].expect(t, all, 400, 700)
		sides[1].expect(t, all, 400, 700)
		if stereo {
			t.Error("mono inputs are encoded as stereo")
		}

		e, _ := m.encoders.create()
		in, frame, payload := m.AddInput(), make([]float32, m.size), make([]byte, maxPayload)
		for i := range frame {
			frame[i] = float32(tone(all[2+i%2], 0.1)(float64(i/2) / clockRate))
		}
		play(m, 50, func(i int) {
			n, _ := e.encode(frame, payload)
			in.Write(Packet{Seq: uint16(i), Timestamp: uint32(i * frameTicks), Payload: payload[:n]})
			call()
		})
		sides[0].expect(t, all, 700, 1500)
		sides[1].expect(t, all, 700, 2500)
		if stats := m.Stats(); stats.Failures+stats.Invalid != 0 || stats.Concealed == 0 {
			t.Errorf("%+v", stats)
		}
	})
}
