package media

import (
	"slices"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// Availability returns the tracks and layers of a publication that this node's clients or inlets supply.
func (e *Engine) Availability(id bridge.PublicationID) (o Availability) {
	o.MicrophoneOf, o.MaxSpeakers = e.pubs.microphoneOf(id), e.cfg.MaxSpeakers
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		track := e.pubs.track(id, t)
		if track == nil {
			return o
		}
		o.Open[t] = track.Open()
		s := track.Source()
		if s == nil {
			continue
		}
		in, ok := s.Upstream().(*receiver)
		if !ok {
			continue
		}
		switch owner := in.flow.owner.(type) {
		case *peer, *plainPeer:
			o.FromClient = true
			o.Talking = o.Talking || in.talking()
		case *Inlet:
			o.FromInlet = true
			o.Open[t] = o.Open[t] && owner.open(t)
		default:
			continue
		}
		o.add(t, s, e.now())
	}
	return o
}

// add adds the codec and layers of a source.
func (o *Availability) add(t bridge.Track, s *forward.Source, now int64) {
	layers := s.Layers()
	if len(layers) > 0 {
		f := &codec.Formats[layers[0].Format]
		o.Codecs[t], o.Params[t] = f.Name, f.Params
	}
	if t == bridge.Audio {
		o.Sound = len(layers) > 0
		return
	}
	if o.Layers = slices.Clone(s.Offered()); len(o.Layers) > 0 {
		return
	}
	for _, l := range s.ActiveLayers(now) {
		w, h := l.Size()
		o.Layers = append(o.Layers, forward.Offer{RID: l.RID, Width: w, Height: h, Bitrate: l.Bitrate()})
	}
}
