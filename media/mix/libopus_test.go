package mix

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"slices"
	"testing"
)

func readLibopusFile(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("testdata/libopus/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// readPackets returns the packets of a stream that libopus has encoded.
func readPackets(t testing.TB, name string) (packets []Packet) {
	t.Helper()
	for b := readLibopusFile(t, name+".packets"); len(b) > 0; b = b[2+int(b[0]):] {
		packets = append(packets, Packet{Timestamp: uint32(len(packets) * frameTicks), Payload: b[2:][:b[0]], Level: b[1], HasLevel: true})
	}
	return packets
}

// signalToError returns by how many dB the reference exceeds the difference from it.
func signalToError(got, want []float32) float64 {
	var energy, difference float64
	for i, w := range want {
		energy, difference = energy+float64(w*w), difference+float64((w-got[i])*(w-got[i]))
	}
	return 10 * math.Log10(energy/difference)
}

func TestDecoderEqualsLibopus(t *testing.T) {
	const firstStored = 15
	lost := []int{16, 17, 20, 21}
	for _, name := range []string{"mono", "stereo", "celt"} {
		packets, reference := readPackets(t, name), readLibopusFile(t, name+".pcm")
		for _, rate := range []int{narrowRate, wideRate, clockRate} {
			t.Run(fmt.Sprint(name, "/", rate), func(t *testing.T) {
				d, err := newOpusDecoder(rate)
				if err != nil {
					t.Fatal(err)
				}
				d.reset() // as in a pool
				got, want := make([]float32, rate/50), make([]float32, rate/50)
				for i, p := range packets {
					switch {
					case !slices.Contains(lost, i):
						err = d.decode(p.Payload, got)
					case slices.Contains(lost, i+1):
						err = d.conceal(nil, got)
					default:
						err = d.conceal(packets[i+1].Payload, got)
					}
					if i < firstStored {
						continue
					}
					for j := range want {
						want[j], reference = float32(int16(binary.LittleEndian.Uint16(reference)))/-math.MinInt16, reference[2:]
					}
					ratio := signalToError(got, want)
					if err != nil || !(ratio >= 40) {
						t.Errorf("frame %d: the difference is %.0f dB below the reference; error %v", i, ratio, err)
					}
				}
			})
		}
	}
}

// A correction of the playout time opens gaps of any length.
func TestStereoConcealmentOfShortGaps(t *testing.T) {
	packets := readPackets(t, "stereo")[:16]
	conceal := func(ticks int) []float32 {
		d, _ := newOpusDecoder(clockRate)
		pcm := make([]float32, frameTicks)
		for _, p := range packets {
			_ = d.decode(p.Payload, pcm)
		}
		if err := d.conceal(nil, pcm[:ticks]); err != nil {
			t.Fatal(err)
		}
		return pcm[:ticks]
	}
	whole := conceal(frameTicks)
	for ticks := concealmentUnit; ticks < frameTicks; ticks += concealmentUnit {
		if ratio := signalToError(conceal(ticks), whole[:ticks]); !(ratio >= 15) {
			t.Errorf("%d ticks: the difference is %.0f dB below a whole frame's start", ticks, ratio)
		}
	}
}
