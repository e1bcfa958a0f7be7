//go:build !race || long

package media

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

const (
	// The speaker's uplink loses speakerLoss of the time, in bursts with a mean of speakerBurst.
	speakerLoss      = 0.05
	speakerBurst     = 40 * time.Millisecond
	speakerRoundTrip = 80 * time.Millisecond
)

// simSpeaker is a microphone behind a lossy uplink. Like Chromium, it sends RED with one redundant block, and retransmits a packet at
// most once in a round trip.
type simSpeaker struct {
	*simCamera
	start    int64
	packets  []spokenPacket // by sequence number
	inFlight []spokenEvent  // towards the node
	nacks    []spokenEvent  // towards the speaker
	inBurst  bool
}

type spokenPacket struct {
	lost            bool // its first transmission
	retransmittedAt int64
	heardAt         int64 // by the listener
}

type spokenEvent struct {
	arrives int64
	seq     uint16
}

func (s *simulation) addSpeaker() *simSpeaker {
	p := &simSpeaker{simCamera: s.addCamera(browserSender(900e3, true)), start: s.engine.now() + int64(tick)}
	p.muted, p.audio.Repair, p.owner, s.onStep = true, true, p, p.step
	return p
}

func (p *simSpeaker) sentAt(seq int) int64 { return p.start + int64(seq)*int64(tick) }

func (p *simSpeaker) sendRTCP(packets []rtcp.Packet) {
	p.simCamera.sendRTCP(packets)
	if nack, ok := packets[0].(*rtcp.TransportLayerNack); ok {
		for _, seq := range expandNACK(nack.Nacks) {
			p.nacks = append(p.nacks, spokenEvent{p.now() + int64(speakerRoundTrip/2), seq})
		}
	}
}

func (p *simSpeaker) step(now int64) {
	const end = float64(simStep) / float64(speakerBurst)
	if r := p.sim.random.Float64(); p.inBurst {
		p.inBurst = r >= end
	} else {
		p.inBurst = r < end*speakerLoss/(1-speakerLoss)
	}
	if isEvery(tick, now) {
		p.transmit(uint16(len(p.packets)), now)
		p.packets = append(p.packets, spokenPacket{lost: p.inBurst})
	}
	for ; len(p.nacks) > 0 && p.nacks[0].arrives <= now; p.nacks = p.nacks[1:] {
		if sent := &p.packets[p.nacks[0].seq]; now-sent.retransmittedAt >= int64(speakerRoundTrip) {
			sent.retransmittedAt = now
			p.transmit(p.nacks[0].seq, now)
		}
	}
	for ; len(p.inFlight) > 0 && p.inFlight[0].arrives <= now; p.inFlight = p.inFlight[1:] {
		p.deliver(p.inFlight[0].seq, now)
	}
}

func (p *simSpeaker) transmit(seq uint16, now int64) {
	if !p.inBurst {
		p.inFlight = append(p.inFlight, spokenEvent{now + int64(speakerRoundTrip/2), seq})
	}
}

func (p *simSpeaker) deliver(seq uint16, now int64) {
	const size, samples, red = 80, 960, 63
	opus := codec.Formats[codec.Opus].PT
	payload := append(binary.BigEndian.AppendUint32(nil, 1<<31|uint32(opus)<<24|samples<<10|size), opus)
	for _, n := range []int{int(seq) - 1, int(seq)} {
		payload = append(payload, p.addStamp(simZeros[:size], p.sentAt(n))...)
	}
	h, a := forward.Header{PT: red, Seq: seq, TS: samples * uint32(seq), Payload: payload}, forward.Arrival{At: now}
	if p.audio.Restore(&h, a) {
		p.audio.Push(&h, a)
	}
}

// listen adds a listener, and returns the delay of its audio if nothing is lost.
func (p *simSpeaker) listen(line simLine) time.Duration {
	p.sim.addViewer(line).connections[0].onAudio = func(at, stamp int64) {
		if seq := (stamp - p.start) / int64(tick); seq >= 0 && p.packets[seq].heardAt == 0 {
			p.packets[seq].heardAt = at
		}
	}
	return (speakerRoundTrip + line.roundTrip) / 2
}

// spokenAudio has the extra delay of each packet, which is an hour if it has not arrived.
type spokenAudio []time.Duration

// percentOver returns the percentage of packets that are missing after an extra delay.
func (a spokenAudio) percentOver(limit time.Duration) float64 {
	within := slices.DeleteFunc(slices.Clone(a), func(d time.Duration) bool { return d > limit })
	return 100 - 100*float64(len(within))/float64(len(a))
}

// playSpeaker returns the audio that a listener gets in several meetings.
func playSpeaker(t *testing.T, listener simLine) (audio spokenAudio) {
	const seeds, settled, measured = 8, 100, 2250 // packets
	for seed := range uint64(seeds) {
		simulate(t, func(s *simulation) {
			s.random = rand.New(rand.NewPCG(seed, 1))
			p := s.addSpeaker()
			usual := p.listen(listener)
			s.run((settled+measured)*tick + time.Second)
			for seq := settled; seq < settled+measured; seq++ {
				delay := time.Hour
				if at := p.packets[seq].heardAt; at != 0 {
					delay = time.Duration(at-p.sentAt(seq)) - usual
				}
				audio = append(audio, delay)
			}
		})
	}
	return audio
}

// RED restores the last packet of a burst with the next packet. The others need a retransmission.
func TestLostAudioIsRestoredWithoutWaiting(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		listener simLine
		missing  map[time.Duration]float64 // the highest percentage after each extra delay
	}{
		"a clean line": {simLine{roundTrip: 20 * ms}, map[time.Duration]float64{0: 5.2, 20 * ms: 3.1, 200 * ms: 0.6, 600 * ms: 0}},
		"a lossy line": {simLine{roundTrip: 300 * ms, loss: 0.1}, map[time.Duration]float64{0: 15, 40 * ms: 3.7, 200 * ms: 1.2, 600 * ms: 0.6}},
	} {
		audio := playSpeaker(t, c.listener)
		for _, delay := range slices.Sorted(maps.Keys(c.missing)) {
			got := audio.percentOver(delay)
			t.Logf("%s: %.2f %% are missing after %s", name, got, delay)
			if got > c.missing[delay] {
				t.Errorf("%s: the limit after %s is %v %%", name, delay, c.missing[delay])
			}
		}
	}
}
