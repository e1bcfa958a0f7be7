package forward

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Upstream is the connection that a source's packets come from. Its methods may
// be called from any goroutine, and do not call back.
type Upstream interface {
	// RequestKey asks the sender of a layer for a key frame.
	RequestKey(l *Layer)
	// Began reports that a layer's first packet has arrived.
	Began(s *Source, l *Layer)
}

// A Source is the incoming media of one m-line.
type Source struct {
	up      Upstream
	clock   *Clock
	track   atomic.Pointer[Track]
	isSpare atomic.Bool

	mu      sync.Mutex
	layers  []*Layer     // in the order of their first packets
	offered []Offer      // lowest first
	ended   []endedLayer // oldest first

	comparedAt atomic.Int64 // see markStarved
}

// Offer is a layer that is available on demand, from a source that sends only the requested layers.
type Offer struct {
	RID           string
	Width, Height int // pixels; 0: not known
	Bitrate       int // bit/s; 0: not known
}

// NewSource makes a source without layers. Sources of one connection share a
// clock.
func NewSource(up Upstream, c *Clock) *Source { return &Source{up: up, clock: c} }

// Add creates a layer, replacing any layer with the same rid.
func (s *Source) Add(spec Spec) *Layer {
	l := newLayer(s, spec)
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.layers, func(o *Layer) bool { return o.RID == l.RID })
	if at >= 0 {
		s.retainSets(s.layers[at])
	}
	s.initH264(l)
	if at < 0 {
		s.layers = append(s.layers, l)
		return l
	}
	s.layers = slices.Clone(s.layers)
	s.layers[at] = l
	return l
}

// Remove removes a layer that has ended.
func (s *Source) Remove(rid string, now int64) {
	s.mu.Lock()
	at := slices.IndexFunc(s.layers, func(o *Layer) bool { return o.RID == rid })
	if at < 0 {
		s.mu.Unlock()
		return
	}
	gone := s.layers[at]
	s.retainSets(gone)
	s.layers = slices.Delete(slices.Clone(s.layers), at, at+1)
	s.mu.Unlock()
	if t := s.track.Load(); t != nil {
		t.removeLayer(gone, now)
	}
}

// Offer sets the layers that are available on demand, lowest first.
func (s *Source) Offer(all []Offer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offered = all
}

// Offered returns the layers set by Offer, or nil.
func (s *Source) Offered() []Offer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.offered
}

// Upstream returns the connection that the source's packets come from.
func (s *Source) Upstream() Upstream { return s.up }

// Layers returns the layers that have received packets, lowest first, including the listed layer of the track's spare
// source. The caller must not modify the list.
func (s *Source) Layers() []*Layer {
	all := s.ownLayers()
	if t := s.track.Load(); t != nil && t.listsSpare.Load() && len(all) == 1 {
		if low := t.SpareLayer(all[0]); low != nil {
			return []*Layer{low, all[0]}
		}
	}
	return all
}

// ownLayers returns Layers without a spare's. They are ordered by resolution, or else by rid, since the order of their
// first packets is arbitrary.
func (s *Source) ownLayers() []*Layer {
	s.mu.Lock()
	all := slices.Clip(s.layers) // its elements never change
	s.mu.Unlock()
	if len(all) == 1 && all[0].Begun() {
		return all
	}
	all = slices.DeleteFunc(slices.Clone(all), func(l *Layer) bool { return !l.Begun() })
	for _, rank := range [...]func(*Layer) int{rankBesideSpare, pixels, rankOfRID} {
		if !slices.ContainsFunc(all, func(l *Layer) bool { return rank(l) == 0 }) {
			slices.SortStableFunc(all, func(a, b *Layer) int { return rank(a) - rank(b) })
			break
		}
	}
	return all
}

// rankBesideSpare ranks the relayed layers of a main and a spare source, which may have the same resolution. It is 0
// for other layers.
func rankBesideSpare(l *Layer) int { return slices.Index([]string{SpareRID, ""}, l.RID) + 1 }

// pixels ranks a layer by resolution. It is 0 until a VP8 key frame has arrived.
func pixels(l *Layer) int {
	width, height := l.Size()
	return width * height
}

// usualRIDs are the names that clients give their layers, lowest first. One list orders all
// the usual sets: quarter, half, full; and low, medium, high, by initials or spelt out.
var usualRIDs = []string{"q", "l", "low", "m", "mid", "medium", "h", "high", "f"}

// rankOfRID ranks a layer by its rid. It is 0 for an unknown rid.
func rankOfRID(l *Layer) int { return slices.Index(usualRIDs, l.RID) + 1 }

// Track returns the track that the source feeds, or nil.
func (s *Source) Track() *Track {
	if t := s.track.Load(); t != nil && t.Source() == s {
		return t
	}
	return nil
}

// Wanted reports whether the source's packets can reach subscribers: it is Feeding and the gate is open.
func (s *Source) Wanted() bool {
	t := s.track.Load()
	return t != nil && t.Open() && s.Feeding()
}

// Feeding reports whether the source feeds a track, or was replaced by a source that has no packets yet.
func (s *Source) Feeding() bool {
	t := s.track.Load()
	if t == nil || s.IsSpare() {
		return false
	}
	now := t.Source()
	return now == s || now != nil && len(now.Layers()) == 0
}

// Forget invalidates the cached key frames, so that no subscription starts with packets received so far.
func (s *Source) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.layers {
		l.mu.Lock()
		l.key.known = false
		if l.h264 != nil {
			l.h264.recovery.known = false
		}
		l.mu.Unlock()
	}
}

// begin is called with the first packet of a layer.
func (s *Source) begin(l *Layer, now int64) {
	if t := s.track.Load(); t != nil {
		t.Update(now)
	}
	s.up.Began(s, l)
}

// FindFilling returns the RID of the lowest layer that has at least the width or the height, or "". It ignores
// a spare's layer, whose quality follows the slowest viewer.
func (s *Source) FindFilling(width, height int) string {
	for _, o := range WithoutSpare(s.Offered()) {
		if o.Width >= width || o.Height >= height {
			return o.RID
		}
	}
	layers := s.Layers()
	if n := len(layers); n > 0 && layers[n-1].RID == "" {
		return ""
	}
	for _, l := range layers {
		if w, h := l.Size(); w >= width || h >= height {
			return l.RID
		}
	}
	return ""
}
