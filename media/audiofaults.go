package media

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
	"dragoman/media/internal/oneway"
)

// everyAudioCheck is the period of flowConfig.checkAudio, in ticks.
const everyAudioCheck = uint64(oneway.Interval / tick)

// audioWatch detects a client's one-way audio. Only RTCP and the ticker use it.
type audioWatch struct {
	mu       sync.Mutex // also guards receiver.uplink and sender.delivery
	downlink oneway.Downlink
	reported bridge.AudioFaults // used only by the ticker

	// quiet is set for libwebrtc. It reports reliably, but with RFC 5506 sends no RTCP at all while it receives nothing.
	// Of the common clients, only it negotiates abs-send-time for audio.
	quiet atomic.Bool
}

func (w *audioWatch) noteRTCP() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.downlink.NoteRTCP()
}

func (w *audioWatch) noteSenderReport(in *receiver, r *rtcp.SenderReport) {
	if in.kind != audio {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	in.uplink.NoteReport(r.SSRC, r.PacketCount, in.countPackets())
}

func (w *audioWatch) noteReceptionReport(snd *sender, highest uint32, roundTrip time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if snd.kind == audio {
		w.downlink.NoteReport(&snd.delivery, highest, roundTrip < oneway.Interval)
	} else {
		w.downlink.NoteReception()
	}
}

// check returns for how long the audio of each direction has been lost.
func (w *audioWatch) check(ins []*receiver, outs []*sender) (up, down time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, in := range ins {
		if in.kind == audio {
			up = max(up, in.uplink.Check(in.countPackets(), in.route.Load() != nil && in.source.Wanted()))
		}
	}
	sending := false
	for _, snd := range outs {
		if snd.kind == audio && snd.delivery.Sample(snd.down.HighestSeq()) {
			sending = true
		}
	}
	if w.quiet.Load() {
		w.downlink.NoteRTCP()
	}
	return up, w.downlink.Check(sending)
}

func (w *audioWatch) noteReception() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.downlink.NoteReception()
}

func (w *audioWatch) hasReception() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.downlink.HasReception()
}

// isFirstReportLost reports whether a new fault rests only on a missing first report, although the client receives on
// another connection. With a connection for each participant, a little loss makes that likely.
func (p *peer) isFirstReportLost(e bridge.PeerAudio) bool {
	w := &p.flow.audio
	isNew := e.Faults&^w.reported&bridge.NotHearing != 0
	return isNew && !w.hasReception() && p.engine.hasReception(p.cfg.Owner)
}

// findReception reports whether a participant has received RTP on any of its connections.
func (e *Engine) findReception(id bridge.ParticipantID) bool {
	return slices.ContainsFunc(*e.snapshot.Load(), func(f *flow) bool {
		other, ok := f.owner.(*peer)
		return ok && other.cfg.Owner == id && f.audio.hasReception()
	})
}

// countPackets returns the number of the client's packets that are accounted for. Sender reports include retransmissions.
func (in *receiver) countPackets() (n uint64) {
	for _, s := range *in.layers.Load() {
		c := s.Stats()
		n += c.Packets + c.Missed + c.Nacked
	}
	return n
}

// describeLoss converts the durations of lost audio to an event.
func describeLoss(up, down time.Duration) bridge.PeerAudio {
	e := bridge.PeerAudio{Age: max(up, down)}
	if up > 0 {
		e.Faults |= bridge.NotHeard
	}
	if down > 0 {
		e.Faults |= bridge.NotHearing
	}
	return e
}

// reportAudioFaults emits and logs a change of the faults.
func (f *flow) reportAudioFaults(e bridge.PeerAudio, log *slog.Logger) {
	if e.Faults == f.audio.reported {
		return
	}
	if e.Faults == 0 {
		log.Info("audio fault ended")
	} else {
		log.Info("audio fault detected", "fault", e.Faults.String())
	}
	f.audio.reported, e.Peer = e.Faults, f.peerID
	f.events.enqueue(e)
	f.events.flush()
}

// checkAudio implements flowConfig.checkAudio.
func (p *peer) checkAudio() {
	var e bridge.PeerAudio
	p.mu.Lock()
	switch {
	case p.closed || p.state == bridge.PeerClosed:
	case p.state == bridge.PeerConnected:
		e = describeLoss(p.flow.audio.check(*p.flow.ins.Load(), *p.flow.outs.Load()))
		if p.isFirstReportLost(e) {
			p.flow.audio.noteReception()
			e.Faults &^= bridge.NotHearing
		}
	case p.stuck:
		e = bridge.PeerAudio{Faults: bridge.NotConnected | p.faultsWithoutTransport(), Age: time.Duration(unreachedAfter)}
	case p.state != bridge.PeerNew:
		if e.Faults = p.faultsWithoutTransport(); e.Faults != 0 { // clients abandon unused connections
			e.Faults |= bridge.NotConnected
		}
	}
	p.mu.Unlock()
	p.flow.reportAudioFaults(e, p.log)
}

// faultsWithoutTransport returns the directions in which the peer should carry audio. The lock is held.
func (p *peer) faultsWithoutTransport() (faults bridge.AudioFaults) {
	for _, l := range p.lines {
		if l.kind != audio {
			continue
		}
		if l.incoming && l.receive != nil && l.receive.src == bridge.Camera && l.in != nil && l.in.source.Wanted() {
			faults |= bridge.NotHeard
		}
		if l.outgoing && l.out != nil && l.out.isWanted() {
			faults |= bridge.NotHearing
		}
	}
	return faults
}

// isWanted reports whether the sender has a track that is neither muted nor paused. The peer's lock is held.
func (snd *sender) isWanted() bool {
	return snd.track != nil && snd.track.Open() && !snd.pausedBy(snd.sub.Wish)
}

// checkAudio implements flowConfig.checkAudio.
func (p *plainPeer) checkAudio() {
	p.flow.reportAudioFaults(describeLoss(p.conn.CheckAudio(p.input.receiver.source.Wanted())), p.log)
}
