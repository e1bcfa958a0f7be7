package forward

import (
	"slices"
	"sync"
	"sync/atomic"
)

// A Track is one track of a publication. It may have no source and no subscribers.
type Track struct {
	closed atomic.Bool // gate
	voice  trackVoice
	need   trackNeed

	encrypted bool // see SetEncrypted

	spare      atomic.Pointer[Source] // see SetSpare
	listsSpare atomic.Bool

	mu     sync.Mutex
	source *Source
	downs  []*Down
	listed []*Layer // layers that currently have a subscriber list
}

// NewTrack makes a track.
func NewTrack() *Track { return &Track{} }

// Source returns the track's source, or nil.
func (t *Track) Source() *Source {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.source
}

// Feed makes s the track's source. Subscribers keep receiving the previous source until s has a key frame.
func (t *Track) Feed(s *Source, now int64) {
	if was := s.track.Swap(t); was != nil && was != t {
		was.RemoveSource(s, now)
	}
	t.mu.Lock()
	t.clearSpare(s)
	t.source = s
	t.mu.Unlock()
	t.Update(now)
}

// RemoveSource takes a source away, whether it feeds the track or only did so before.
func (t *Track) RemoveSource(s *Source, now int64) {
	s.track.CompareAndSwap(t, nil)
	t.mu.Lock()
	t.clearSpare(s)
	if t.source == s {
		t.source = nil
	}
	for _, d := range t.downs {
		d.removeSource(s)
	}
	t.mu.Unlock()
	t.Update(now)
}

// Gate opens or closes the track. Packets that arrive while it is closed are not forwarded.
func (t *Track) Gate(open bool, now int64) {
	if t.closed.Swap(!open) == !open {
		return
	}
	t.ReleaseVoice()
	t.mu.Lock()
	for _, d := range t.downs {
		d.pause()
	}
	s := t.source
	t.mu.Unlock()
	for _, s := range [...]*Source{s, t.Spare()} {
		if open && s != nil {
			s.Forget() // never send packets that arrived while the gate was closed
		}
	}
	t.Update(now)
}

// Formats returns the format indexes of the incoming layers.
func (t *Track) Formats() (all []int) {
	if s := t.Source(); s != nil {
		for _, l := range s.Layers() {
			if !slices.Contains(all, l.Format) {
				all = append(all, l.Format)
			}
		}
	}
	return all
}

// Choice is a layer that a subscription can have.
type Choice struct {
	RID     string
	Bitrate int    // bit/s; 0: not known
	Base    int    // see Layer.BaseBitrate
	Middle  int    // bitrate of the two lowest temporal layers; 0: there is no third
	Spatial uint8  // number of spatial layers of the stream RID; 0: the choice is a whole stream
	Last    int64  // see lastUsable; at most lastActive
	Bursts  Bursts // not known for spatial layers
}

// Choices appends the available layers, lowest first: those that the source offers, or else those being received.
// If there is only one, its spatial layers are the choices.
func (t *Track) Choices(all []Choice, now int64) []Choice {
	s := t.Source()
	if s == nil {
		return all
	}
	layers, offered := s.Layers(), s.Offered()
	for _, o := range offered {
		c := Choice{RID: o.RID, Bitrate: o.Bitrate, Last: now}
		if at := slices.IndexFunc(layers, func(l *Layer) bool { return l.RID == o.RID }); at >= 0 {
			all = layers[at].appendChoices(all, c, len(offered) == 1)
		} else {
			all = append(all, c)
		}
	}
	if len(offered) > 0 {
		return all
	}
	active := lastActive(layers, now)
	for _, l := range layers {
		all = l.appendChoices(all, Choice{RID: l.Name(), Bitrate: l.Bitrate(), Last: min(l.lastUsable(), active)}, len(layers) == 1)
	}
	return all
}

// removeLayer stops sending a layer that has ended, and chooses layers again.
func (t *Track) removeLayer(l *Layer, now int64) {
	t.mu.Lock()
	for _, d := range t.downs {
		d.removeLayer(l)
	}
	t.mu.Unlock()
	t.Update(now)
}

// Open reports whether the gate is open.
func (t *Track) Open() bool { return !t.closed.Load() }

// Receivers returns the number of subscriptions.
func (t *Track) Receivers() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.downs)
}

// Add subscribes d to the track. It receives packets once it is live.
func (t *Track) Add(d *Down, now int64) {
	t.mu.Lock()
	t.downs = append(t.downs, d)
	t.mu.Unlock()
	t.Update(now)
}

// Remove unsubscribes d, which may then be added to another track.
func (t *Track) Remove(d *Down) {
	d.pause()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.downs = slices.DeleteFunc(t.downs, func(o *Down) bool { return o == d })
	t.rebuildLists()
}

// Update chooses a layer for every subscription. It is called when sources, targets or bitrates change.
func (t *Track) Update(now int64) {
	var changing []*Down
	var keys []*Layer
	t.mu.Lock()
	if t.source != nil && !t.closed.Load() {
		layers := t.source.Layers()
		for _, d := range t.downs {
			if d.chooseLayer(layers, now) {
				changing = append(changing, d)
			}
		}
	}
	t.rebuildLists() // must precede catch-up, or packets that arrive in between would be missed
	for _, d := range changing {
		if l := d.start(now); l != nil && !slices.Contains(keys, l) {
			keys = append(keys, l)
		}
	}
	t.mu.Unlock()
	for _, l := range keys {
		l.WantKey(now)
	}
}

// relist rebuilds the layers' subscriber lists after a layer switch.
func (t *Track) relist() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rebuildLists()
}

// rebuildLists gives each layer the subscriptions that send it or wait for it. The lock is held.
func (t *Track) rebuildLists() {
	t.listComplete()
	lists := map[*Layer][]*Down{}
	for _, d := range t.downs {
		current, wanted := d.layers()
		if current != nil {
			lists[current] = append(lists[current], d)
		}
		if wanted != nil && wanted != current {
			lists[wanted] = append(lists[wanted], d)
		}
	}
	for _, l := range t.listed {
		if lists[l] == nil {
			l.downs.Store(&[]*Down{})
		}
	}
	t.listed = t.listed[:0]
	for l, downs := range lists {
		l.downs.Store(&downs)
		t.listed = append(t.listed, l)
	}
}

// Tick measures the layers' bitrates and, with simulcast, chooses layers again. It is called several times a
// second.
func (t *Track) Tick(now int64) {
	s := t.Source()
	if s == nil {
		return
	}
	layers := s.Layers()
	isExempt := t.IsScreen() || len(s.Offered()) > 0 // a screen's standstill does no harm; offered layers stop on request
	s.markStarved(now)
	for _, l := range layers {
		l.measure(now)
		l.updateStop(layers[0], isExempt)
	}
	if spare := t.Spare(); spare != nil {
		for _, l := range spare.ownLayers() {
			l.measure(now)
		}
	}
	if len(layers) > 1 {
		t.Update(now)
	}
}
