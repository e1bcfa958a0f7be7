package retime_test

import (
	"cmp"
	"encoding/binary"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/media/forward"
	"dragoman/media/internal/retime"
	"dragoman/media/internal/retime/retimetest"
	"dragoman/media/mix"
)

var exactSeeds = flag.Uint64("exact-seeds", 300, "the number of generated senders with exact timestamps")

func pick(r *rand.Rand, values ...float64) float64 { return values[r.IntN(len(values))] }

// drawExactSender returns speech, DTX, mutes, padding and telephone events with exact timestamps.
func drawExactSender(r *rand.Rand) *script {
	s, length := start(), 20.0
	for range 30 {
		if r.IntN(5) == 0 {
			length = pick(r, 10, 20, 20, 40, 60, 120)
		}
		switch n := 1 + r.IntN(int(pick(r, 5, 50, 300))); r.IntN(8) {
		case 0, 1, 2:
			step := length * float64(int(400/length)+1)
			s.add(n, length, step, step)
		case 3:
			pause := float64(20 + r.IntN(5000))
			s.skip(r.IntN(9), pause, pause).add(r.IntN(3), 0, 0, 0)
		default:
			s.add(n, length, length, length)
		}
	}
	return s
}

// transmit adds loss, retransmissions and duplicates, or the stalls of TCP.
func (s *script) transmit(r *rand.Rand) {
	isTCP, loss, jitter := r.IntN(2) == 0, pick(r, 0, 0.02, 0.2), pick(r, 0, 5, 50)
	var arrived []retime.Packet
	var free, spacing time.Duration
	for _, p := range s.packets {
		p.Arrived += time.Duration(r.Float64() * jitter * float64(ms))
		switch {
		case isTCP:
			if p.Arrived > free && r.IntN(200) == 0 {
				free, spacing = p.Arrived+time.Duration(r.IntN(10_000))*ms, time.Duration(r.IntN(8))*ms
			}
			p.Arrived = max(p.Arrived, free)
			free = p.Arrived + spacing
		case r.Float64() < loss:
			if r.IntN(3) == 0 {
				continue
			}
			if r.IntN(4) == 0 {
				arrived = append(arrived, p)
			}
			p.Arrived += time.Duration(r.IntN(1500)) * ms
		}
		arrived = append(arrived, p)
	}
	slices.SortStableFunc(arrived, func(a, b retime.Packet) int { return cmp.Compare(a.Arrived, b.Arrived) })
	s.packets = arrived
}

func TestGeneratedExactTimestampsDoNotChange(t *testing.T) {
	for seed := range *exactSeeds {
		r := rand.New(rand.NewPCG(seed, 3))
		s := drawExactSender(r)
		s.transmit(r)
		all, warnings := s.correct()
		for i, p := range s.packets {
			if all[i] != p.Timestamp || warnings != nil {
				t.Errorf("seed %d: packet %d has moved by %d; warnings %v", seed, i, int32(all[i]-p.Timestamp), warnings)
				break
			}
		}
	}
}

// forwardSteps sends payloads through a layer at a pace, and returns the steps between the forwarded timestamps.
func forwardSteps(t *testing.T, payloads [][]byte, step uint32, pace time.Duration) (steps []uint32) {
	synctest.Test(t, func(*testing.T) {
		c := newChain(retimetest.Sender{Codec: mix.Opus}, false)
		var last uint32
		c.write = func(p *forward.Packet) { steps, last = append(steps, p.TS-last), p.TS }
		for i, payload := range payloads {
			c.forward(mix.Packet{Seq: uint16(i), Timestamp: uint32(i) * step, Payload: payload})
			time.Sleep(pace) // virtual time
		}
	})
	return steps
}

// Only LiveKit clients declare end-to-end encryption. A client may encrypt all of a payload, or all but its first byte.
func TestUndeclaredEncryptionKeepsItsTimestamps(t *testing.T) {
	const settled = 50
	for seed := range uint64(20) {
		r, payloads := rand.New(rand.NewPCG(seed, 4)), make([][]byte, 1000)
		for i := range payloads {
			payloads[i] = binary.BigEndian.AppendUint64(nil, r.Uint64())
			if seed%2 == 1 {
				payloads[i][0] = 0x7b // frames of 20 ms, whose number is in the next byte
			}
		}
		steps := forwardSteps(t, payloads, 60*perMillisecond, 60*ms)[settled:]
		if slices.Min(steps) != 60*perMillisecond || slices.Max(steps) != 60*perMillisecond {
			t.Errorf("seed %d: steps of %d to %d", seed, slices.Min(steps), slices.Max(steps))
		}
	}
}

// Some senders send the headers of their Ogg file.
func TestCorrectionResumesAfterInvalidPacket(t *testing.T) {
	payloads := slices.Repeat([][]byte{{0x78, 1, 2, 3}}, 200)
	payloads[0] = []byte("OpusTags")
	if steps := forwardSteps(t, payloads, 160, 20*ms); steps[len(steps)-1] != 20*perMillisecond {
		t.Errorf("the last step is %d", steps[len(steps)-1])
	}
}
