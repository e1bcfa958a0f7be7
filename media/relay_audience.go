package media

import (
	"encoding/binary"
	"slices"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

// The receiving end of a relay reports the audience of each video with its receiver reports, and the publisher's node
// responds with the track's floor. Both are RTCP APP packets (RFC 3550, 6.7) with the SSRC of a layer and a list of
// 32-bit numbers.
const (
	audienceName = "AUDI" // viewers, lowest grant, fair shares; see forward.Audience
	floorName    = "FLOR" // see forward.Track.Floor
)

const (
	// maxAudience limits the number of viewers that one node counts for.
	maxAudience = 4096
	// audiencesPerPacket keeps a compound packet below the MTU.
	audiencesPerPacket = 16
)

func newAppPacket(name string, ssrc uint32, numbers ...int) rtcp.Packet {
	p := &rtcp.ApplicationDefined{Name: name, SSRC: ssrc}
	for _, n := range numbers {
		p.Data = binary.BigEndian.AppendUint32(p.Data, uint32(n))
	}
	return p
}

// reportAudiences sends the audience of each video that a relay receives.
func (f *flow) reportAudiences() {
	if f.relay == nil {
		return
	}
	var packets []rtcp.Packet
	for _, in := range *f.ins.Load() {
		t := in.source.Track()
		if in.kind != video || t == nil {
			continue
		}
		a := t.Audience()
		for _, s := range *in.layers.Load() {
			packets = append(packets, newAppPacket(audienceName, s.SSRC, append([]int{a.Viewers, a.Granted}, a.Fair...)...))
			a = forward.Audience{} // the viewers count only once
		}
	}
	for chunk := range slices.Chunk(packets, audiencesPerPacket) {
		f.writeRTCP(chunk...)
	}
}

// handleAppPacket handles an audience or a floor from the other node.
func (r *Relay) handleAppPacket(p *rtcp.ApplicationDefined) {
	var numbers []int
	for b := p.Data; len(b) >= 4; b = b[4:] {
		numbers = append(numbers, int(min(binary.BigEndian.Uint32(b), forward.Unlimited)))
	}
	switch {
	case p.Name == audienceName && len(numbers) >= 2:
		a := &forward.Audience{Granted: numbers[1], Fair: numbers[2:]}
		if len(a.Fair) > 0 {
			a.Viewers = min(numbers[0], maxAudience)
		}
		r.applyAudience(p.SSRC, a)
	case p.Name == floorName && len(numbers) >= 1:
		r.applyFloor(p.SSRC, numbers[0])
	}
}

// applyAudience stores the audience of an outgoing layer, and responds with the floor.
func (r *Relay) applyAudience(ssrc uint32, a *forward.Audience) {
	snd := r.flow.out(ssrc)
	if snd == nil {
		return
	}
	if snd.down.SetAudience(a) {
		notifyPublisher(snd.relayed)
	}
	r.flow.writeRTCP(newAppPacket(floorName, ssrc, snd.relayed.Floor()))
}

func (r *Relay) applyFloor(ssrc uint32, floor int) {
	for _, shard := range r.shards {
		if route := shard.routes.Load().ssrcs[ssrc]; route != nil {
			if t := route.in.source.Track(); t != nil {
				t.SetFloor(floor)
			}
		}
	}
}
