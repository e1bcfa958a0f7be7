package stage

import (
	"cmp"
	"sync"
	"time"

	"dragoman/media/synth"
)

// stopwatch measures the time to the first packet of each peer connection.
type stopwatch struct {
	mu      sync.Mutex
	peers   map[*synth.Peer]*negotiation
	sending map[uint32]time.Time // by source: when its client first offered or answered to send
}

type negotiation struct {
	who      string
	offered  time.Time // of the last offer, until one has negotiated incoming media
	receives bool
}

// noteOffer notes an offer that a client sends or has received.
func (w *stopwatch) noteOffer(who string, p *synth.Peer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := w.peers[p]; n == nil || !n.receives {
		w.peers[p] = &negotiation{who: who, offered: time.Now()}
	}
}

// noteAnswer completes the exchange that noteOffer has started.
func (w *stopwatch) noteAnswer(p *synth.Peer, devices *synth.Client, local, remote string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.peers[p]
	if n == nil {
		return
	}
	n.receives = n.receives || len(receivedKinds(local, remote)) > 0
	if _, known := w.sending[devices.Source()]; !known && len(receivedKinds(remote, local)) > 0 {
		w.sending[devices.Source()] = time.Now()
	}
}

// FirstMedia implements replay.MediaTimer.
func (s *Stage) FirstMedia() map[string][]time.Duration {
	w := &s.stopwatch
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[string][]time.Duration{}
	for p, n := range w.peers {
		var first, sent time.Time
		for _, track := range p.Stats() {
			if first.IsZero() || track.First.Before(first) {
				first = track.First
			}
			if start, known := w.sending[cmp.Or(track.Source, track.Last.Source)]; known && (sent.IsZero() || start.Before(sent)) {
				sent = start
			}
		}
		// Silence and the server's placeholders have no source.
		if took := min(first.Sub(n.offered), first.Sub(sent)); !sent.IsZero() && took > 0 {
			all[n.who] = append(all[n.who], took)
		}
	}
	return all
}
