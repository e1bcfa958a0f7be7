package forward

// A client without simulcast may encode its camera on two connections. The second one is the track's spare source. It
// supplies a low layer on demand, and can take over.

// SpareRID is the name of the low layer that a spare source supplies. The main layer's name is empty.
const SpareRID = "q"

// SetSpare makes s the track's spare source, until Feed or RemoveSource is called with s.
func (t *Track) SetSpare(s *Source) {
	s.isSpare.Store(true)
	s.track.Store(t)
	t.spare.Store(s)
}

// clearSpare ends the role of s as the spare source, if it has that role.
func (t *Track) clearSpare(s *Source) {
	if t.spare.CompareAndSwap(s, nil) {
		t.listsSpare.Store(false)
	}
	s.isSpare.Store(false)
}

// Spare returns the spare source, or nil.
func (t *Track) Spare() *Source { return t.spare.Load() }

// IsSpare reports whether the source is a track's spare.
func (s *Source) IsSpare() bool { return s.isSpare.Load() }

// ListSpare sets whether subscriptions can select the spare's layer.
func (t *Track) ListSpare(on bool, now int64) {
	if t.listsSpare.Swap(on) != on {
		t.Update(now)
	}
}

// SpareLayer returns the spare's layer if it can serve as the low layer of main, or else nil.
func (t *Track) SpareLayer(main *Layer) *Layer {
	s := t.spare.Load()
	if s == nil || s == main.source || main.RID != "" {
		return nil
	}
	if all := s.ownLayers(); len(all) == 1 && all[0].Format == main.Format {
		return all[0]
	}
	return nil
}

// Name returns the RID under which subscriptions select the layer.
func (l *Layer) Name() string {
	if l.RID == "" && l.source.IsSpare() {
		return SpareRID
	}
	return l.RID
}

// WithoutSpare returns offers without the layer of a spare source, for consumers that need a constant set of layers.
func WithoutSpare(all []Offer) []Offer {
	if len(all) == 2 && all[0].RID == SpareRID && all[1].RID == "" {
		return all[1:]
	}
	return all
}
