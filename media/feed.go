package media

import (
	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// fromClient reports whether a client of this node feeds a source.
func fromClient(s *forward.Source) bool {
	if s == nil {
		return false
	}
	in, ok := s.Upstream().(*receiver)
	return ok && in.flow.client
}

// fromClient reports whether a client of this node feeds the publication.
func (p *publication) fromClient() bool {
	return fromClient(p.tracks[bridge.Audio].Source()) || fromClient(p.tracks[bridge.Video].Source())
}

// Availability is what a node has of a publication.
type Availability struct {
	FromClient bool      // a client of the node feeds it
	Talking    bool      // and is heard talking
	FromInlet  bool      // an Inlet feeds it
	Open       [2]bool   // gates, by bridge.Track
	Codecs     [2]string // "opus", "VP8", … (RFC 4855), by bridge.Track; empty: nothing has come
	Params     [2]string // format parameters of the codecs (RFC 4566, 6)
	Sound      bool      // sound has come
	Layers     []forward.Offer
}

// feed is a publication whose packets come from a Relay or an Inlet.
type feed struct {
	pub  *publication
	ins  [2]*receiver // by bridge.Track
	open [2]bool      // its gates there
}

// newFeed prepares a flow to feed a publication. Exists: occupied reports that another
// source has priority.
func newFeed(f *flow, pubs *registry, id bridge.PublicationID, occupied func(*publication) bool) (*feed, error) {
	pub, err := pubs.acquire(id, bridge.ParticipantID{})
	if err != nil {
		return nil, err
	}
	if occupied(pub) {
		pubs.release(pub)
		return nil, bridge.Errorf(bridge.Exists, "the stream is fed already")
	}
	return &feed{pub: pub, ins: [2]*receiver{newReceiver(f, audio), newReceiver(f, video)}}, nil
}

// setAvailability takes what there is of the publication.
func (t *feed) setAvailability(o Availability) {
	for i, in := range t.ins {
		if t.open[i] && !o.Open[i] {
			in.source.Forget() // nobody begins with what came before a mute
		}
	}
	t.open = o.Open
	t.ins[bridge.Video].source.Offer(o.Layers)
}

// route makes the route of a layer, which has an SSRC to itself.
func (t *feed) route(track bridge.Track, rid string, ssrc uint32) *route {
	r := &route{in: t.ins[track], rid: rid, declared: []uint32{ssrc}, pli: true}
	for i := range codec.Formats {
		if f := &codec.Formats[i]; f.Kind == r.in.kind {
			r.payloads[f.PT] = payload{ok: true, format: i}
		}
	}
	return r
}

// receivedLayer is a layer that comes in.
type receivedLayer struct {
	of    bridge.PublicationID
	track bridge.Track
	rid   string
	in    *receiver
}

// RelayStream is a layer that goes over a relay.
type RelayStream struct {
	Publication bridge.PublicationID
	Track       bridge.Track
	RID         string
	SSRC        uint32
	In          forward.LayerStats // of what comes in
	Out         forward.DownStats  // of what goes out
}

// stats returns what there is to see of a layer that comes in with an SSRC.
func (t receivedLayer) stats(ssrc uint32) RelayStream {
	s := RelayStream{Publication: t.of, Track: t.track, RID: t.rid, SSRC: ssrc}
	for _, l := range *t.in.layers.Load() {
		if l.SSRC == ssrc {
			s.In = l.Stats()
		}
	}
	return s
}
