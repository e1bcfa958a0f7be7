package media

import (
	"slices"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// Availability returns the tracks and layers of a publication that this node's clients or inlets supply.
func (e *Engine) Availability(id bridge.PublicationID) (a Availability) {
	a.MicrophoneOf, a.MaxSpeakers = e.pubs.microphoneOf(id), e.cfg.MaxSpeakers
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		track := e.pubs.track(id, t)
		if track == nil {
			return a
		}
		a.Open[t] = track.Open()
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
			a.FromClient = true
			a.Talking = a.Talking || in.talking()
		case *Inlet:
			a.FromInlet, a.FromClient = true, a.FromClient || owner.origin.Load()
			a.Talking = a.Talking || owner.origin.Load() && in.talking()
			a.Open[t] = a.Open[t] && owner.open(t)
		default:
			continue
		}
		a.add(t, s, e.now())
	}
	return a
}

// add adds the codec and layers of a source.
func (a *Availability) add(t bridge.Track, s *forward.Source, now int64) {
	layers := s.Layers()
	if len(layers) > 0 {
		f := &codec.Formats[layers[0].Format]
		a.Codecs[t], a.Params[t] = f.Name, f.Params
	}
	if t == bridge.Audio {
		a.Sound = len(layers) > 0
		return
	}
	if a.Layers = slices.Clone(s.Offered()); len(a.Layers) > 0 {
		return
	}
	for _, l := range s.ActiveLayers(now) {
		w, h := l.Size()
		a.Layers = append(a.Layers, forward.Offer{RID: l.Name(), Width: w, Height: h, Bitrate: l.Bitrate()})
	}
}
