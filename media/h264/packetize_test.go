package h264

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/pion/rtp/codecs"
)

func TestPionReadsPacketizedUnits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var units [][]byte
		var got, want []byte
		for i := range byte(r.IntN(20)) {
			units = append(units, append([]byte{0x68}, bytes.Repeat([]byte{i + 1}, 2+r.IntN(1<<r.IntN(9)))...))
			want = slices.Concat(want, []byte{0, 0, 0, 1}, units[i])
		}
		var d codecs.H264Packet
		for _, payload := range Packetize(units, 100) {
			data, err := d.Unmarshal(payload)
			if err != nil || len(payload) > 100 {
				t.Fatalf("a payload of %d bytes: %v", len(payload), err)
			}
			got = append(got, data...)
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("got %x, want %x", got, want)
		}
	}
}

func TestInvalidSpropIsSkipped(t *testing.T) {
	var s ParameterSets
	s.PutSprop(",?,ZYg=,Z0LAH4A,aM4=")
	if s.Len() != 2 || s.SPS(0) == nil || s.PPS(0) == nil {
		t.Errorf("the store has %x", slices.Collect(s.All()))
	}
}
