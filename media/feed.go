package media

import (
	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// fromClient reports whether a client of this node feeds a source. An inlet with SetOrigin counts as one, because
// other nodes can get its packets only from here.
func fromClient(s *forward.Source) bool {
	if s == nil {
		return false
	}
	in, ok := s.Upstream().(*receiver)
	if !ok {
		return false
	}
	inlet, isInlet := in.flow.owner.(*Inlet)
	return in.flow.client || isInlet && inlet.origin.Load()
}

// fromClient reports whether a client of this node feeds the publication.
func (p *publication) fromClient() bool {
	return fromClient(p.tracks[bridge.Audio].Source()) || fromClient(p.tracks[bridge.Video].Source())
}

// Availability describes the tracks and layers of a publication that a node can supply.
type Availability struct {
	FromClient bool      // a client of the node publishes it
	Talking    bool      // that client is talking
	FromInlet  bool      // an Inlet feeds it
	Open       [2]bool   // whether the gate is open, by bridge.Track
	Codecs     [2]string // "opus", "VP8", … (RFC 4855), by bridge.Track; empty before the first packet
	Params     [2]string // format parameters of the codecs (RFC 4566, 6)
	Sound      bool      // audio has been received
	Layers     []forward.Offer
	// MicrophoneOf is the room among whose microphones the loudest are chosen. It is empty for audio that is always
	// forwarded, such as that of a screen.
	MicrophoneOf bridge.RoomID
	MaxSpeakers  int // the node's Config.MaxSpeakers
}

// feed is a publication whose packets come from a Relay or an Inlet.
type feed struct {
	pubs *registry
	pub  *publication
	ins  [2]*receiver // by bridge.Track
	open [2]bool      // whether the gate is open at the origin, by bridge.Track
}

// newFeed prepares a flow to feed a publication. It returns Exists if occupied reports that another source has
// priority.
func newFeed(f *flow, pubs *registry, id bridge.PublicationID, occupied func(*publication) bool) (*feed, error) {
	pub, err := pubs.acquire(id, bridge.ParticipantID{})
	if err != nil {
		return nil, err
	}
	if occupied(pub) {
		pubs.release(pub)
		return nil, bridge.Errorf(bridge.Exists, "the stream already has a source")
	}
	return &feed{pubs: pubs, pub: pub, ins: [2]*receiver{newReceiver(f, audio), newReceiver(f, video)}}, nil
}

// setAvailability stores the gate states and the layers that the origin offers.
func (fd *feed) setAvailability(a Availability) {
	for i, in := range fd.ins {
		if fd.open[i] && !a.Open[i] {
			in.source.Forget() // new subscribers must not start with packets from before the mute
		}
	}
	if !fd.pub.fromClient() { // a local client may have taken over
		fd.pubs.setMicrophone(fd.pub, a.MicrophoneOf)
		if !a.Open[bridge.Audio] {
			fd.pub.tracks[bridge.Audio].ReleaseVoice()
		}
	}
	fd.open = a.Open
	fd.pub.talksAtOrigin.Store(a.Talking)
	fd.ins[bridge.Video].source.Offer(a.Layers)
}

// route creates the route of a layer with its own SSRC.
func (fd *feed) route(track bridge.Track, rid string, ssrc uint32) *route {
	r := &route{in: fd.ins[track], rid: rid, declared: []uint32{ssrc}, pli: true}
	for i := range codec.Formats {
		if f := &codec.Formats[i]; f.Kind == r.in.kind {
			r.payloads[f.PT] = payload{ok: true, format: i}
		}
	}
	return r
}

// receivedLayer is an incoming layer of a Relay or an Inlet.
type receivedLayer struct {
	of    bridge.PublicationID
	track bridge.Track
	rid   string
	in    *receiver
}

// RelayStream holds the statistics of one relayed layer.
type RelayStream struct {
	Publication bridge.PublicationID
	Track       bridge.Track
	RID         string
	SSRC        uint32
	In          forward.LayerStats // set for an incoming layer
	Out         forward.DownStats  // set for an outgoing layer
}

// stats returns the statistics of the incoming layer with the given SSRC.
func (rl receivedLayer) stats(ssrc uint32) RelayStream {
	s := RelayStream{Publication: rl.of, Track: rl.track, RID: rl.rid, SSRC: ssrc}
	for _, l := range *rl.in.layers.Load() {
		if l.SSRC == ssrc {
			s.In = l.Stats()
		}
	}
	return s
}
