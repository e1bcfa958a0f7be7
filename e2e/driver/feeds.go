package driver

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media/synth"
)

const (
	frames      = 5                       // video frames required by Sees
	silenceTime = 1500 * time.Millisecond // time without audio that counts as silence
)

// feed names a participant's camera or screen.
type feed struct {
	who string // a name or an ID, depending on the dialect
	src bridge.Source
}

// feeds tracks the current peer connection of each feed, which may be replaced while a test waits for video. The
// current one is the newest that is still open: a client may create one for a stale offer even after the one that
// it keeps.
type feeds struct {
	// streamOf returns the ID of a feed's MediaStream, or "" if its peer connection carries no other.
	streamOf func(feed) string

	mu      sync.Mutex
	open    map[feed][]*synth.Peer // oldest first
	peers   map[feed]carrier
	changed chan struct{} // closed and replaced whenever a peer becomes a current one
}

// carrier is a peer with a context that ends when it is replaced or removed.
type carrier struct {
	*synth.Peer
	context.Context
	end context.CancelFunc
}

func newFeeds() *feeds {
	return &feeds{streamOf: func(feed) string { return "" }, open: map[feed][]*synth.Peer{}, peers: map[feed]carrier{}, changed: make(chan struct{})}
}

func (s *feeds) put(at feed, p *synth.Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[at] = append(s.open[at], p)
	s.choose(at)
}

func (s *feeds) remove(at feed, p *synth.Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[at] = slices.DeleteFunc(s.open[at], func(o *synth.Peer) bool { return o == p })
	if s.peers[at].Peer == p {
		s.choose(at)
	}
}

// choose makes the newest open peer of a feed its current one. s.mu must be held.
func (s *feeds) choose(at feed) {
	if old, ok := s.peers[at]; ok {
		old.end()
		delete(s.peers, at)
	}
	if open := s.open[at]; len(open) > 0 {
		ctx, end := context.WithCancel(context.Background())
		s.peers[at] = carrier{open[len(open)-1], ctx, end}
		close(s.changed)
		s.changed = make(chan struct{})
	}
}

func (s *feeds) at(at feed) (carrier, bool, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.peers[at]
	return p, ok, s.changed
}

// wait calls f with the peer of a feed until f succeeds, and retries whenever the peer is replaced.
func (s *feeds) wait(ctx context.Context, at feed, f func(context.Context, *synth.Peer) error) error {
	for {
		p, ok, changed := s.at(at)
		err := fmt.Errorf("no peer connection carries the media of %s", at.who)
		if ok {
			try, cancel := context.WithCancel(ctx)
			stop := context.AfterFunc(p.Context, cancel)
			err = f(try, p.Peer)
			stop()
			cancel()
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return err
		}
	}
}

func (s *feeds) hears(ctx context.Context, who string) error {
	return s.wait(ctx, feed{who, bridge.Camera}, func(ctx context.Context, p *synth.Peer) error {
		return p.WaitAudio(ctx, s.streamOf(feed{who, bridge.Camera}))
	})
}

func (s *feeds) deaf(ctx context.Context, who string) error {
	return s.wait(ctx, feed{who, bridge.Camera}, func(ctx context.Context, p *synth.Peer) error {
		return p.WaitSilence(ctx, s.streamOf(feed{who, bridge.Camera}), silenceTime)
	})
}

func (s *feeds) sees(ctx context.Context, who string, src bridge.Source) (f synth.Frame, err error) {
	err = s.wait(ctx, feed{who, src}, func(ctx context.Context, p *synth.Peer) error {
		if err := p.WaitVideo(ctx, s.streamOf(feed{who, src}), frames); err != nil {
			return err
		}
		for _, st := range s.statsOf(feed{who, src}, p) {
			if st.Kind == "video" && st.Frames > 0 {
				f = st.Last
			}
		}
		return nil
	})
	return f, err
}

func (s *feeds) statsOf(at feed, p *synth.Peer) map[string]synth.Stats {
	all, stream := p.Stats(), s.streamOf(at)
	maps.DeleteFunc(all, func(_ string, st synth.Stats) bool { return stream != "" && st.Stream != stream })
	return all
}

// received returns the statistics of the newest audio and video streams on the peer connection that carries a
// participant's camera.
func (s *feeds) received(who string) (audio, video synth.Stats) {
	p, ok, _ := s.at(feed{who, bridge.Camera})
	if !ok {
		return audio, video
	}
	for _, st := range s.statsOf(feed{who, bridge.Camera}, p.Peer) {
		into := &video
		if st.Kind == "audio" {
			into = &audio
		}
		if into.First.Before(st.First) {
			*into = st
		}
	}
	return audio, video
}

// Tracks implements TrackLister.
func (b *base[C]) Tracks() (all []synth.Stats) {
	b.feeds.mu.Lock()
	defer b.feeds.mu.Unlock()
	for _, peers := range b.feeds.open {
		for _, p := range peers {
			all = slices.AppendSeq(all, maps.Values(p.Stats()))
		}
	}
	return all
}

// feedPeer is a peer connection that unregisters from its feed, if any, when it is closed.
type feedPeer struct {
	*synth.Peer
	feeds *feeds
	at    feed
}

func (b *base[C]) newPeer() (*feedPeer, error) {
	p, err := b.devices.Peer()
	if err != nil {
		return nil, err
	}
	return &feedPeer{Peer: p, feeds: b.feeds}, nil
}

// attachFeed makes the peer the current one of a feed.
func (p *feedPeer) attachFeed(who string, src bridge.Source) {
	p.at = feed{who, src}
	p.feeds.put(p.at, p.Peer)
}

func (p *feedPeer) Close() error {
	p.feeds.remove(p.at, p.Peer)
	return p.Peer.Close()
}
