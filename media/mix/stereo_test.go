package mix

import (
	"math/rand/v2"
	"testing"

	"github.com/thesyncim/gopus"
)

// An encoder and a decoder end a valid packet in the same state of the range coder (RFC 6716, 6).
func TestStereoEncoderWritesValidPackets(t *testing.T) {
	const stereoFrom, stereoUntil, frames = 25, 50, 75 + stereoHold
	e, _ := newStereoEncoder()
	d, _ := newStereoDecoder()
	noise, voice := rand.New(rand.NewPCG(1, 1)), tone(200, 0.1)
	in, out, payload := make([]float32, stereoFrame), make([]float32, stereoFrame), make([]byte, maxPayload)
	var invalid, mono int
	for frame := range frames {
		for i := 0; i < len(in); i += 2 {
			in[i] = float32(voice(float64(frame*frameTicks+i/2)/clockRate) + 0.01*noise.NormFloat64())
			in[i+1] = in[i]
			if frame >= stereoFrom && frame < stereoUntil {
				in[i+1] = 0
			}
		}
		n, err := e.encode(in, payload)
		if err != nil {
			t.Fatal(err)
		}
		err = d.decode(payload[:n], out)
		if err != nil || e.(*stereoEncoder).e.FinalRange() != d.(opusDecoder).d.FinalRange() {
			invalid++
		}
		if !gopus.ParseTOC(payload[0]).Stereo {
			mono++
		}
	}
	if invalid > 0 || mono <= stereoFrom {
		t.Errorf("of %d packets, %d are invalid and %d are mono", frames, invalid, mono)
	}
}
