package media

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/mix"
)

const (
	// maxMixed is the additional number of publications on a peer that needs no m-lines for them.
	maxMixed = 4096
	// mixLatency is the usual age of the audio in a frame: the jitter buffer and the frame itself.
	mixLatency = 80 * time.Millisecond
	// mixReportInterval is how often a mix is dated. A report for each frame would cost each listener two more cache misses.
	mixReportInterval = int64(time.Second)
)

// mixFormats names the formats in which a mix can be sent, by mix.Codec and in order of preference.
var mixFormats = [...]string{mix.Opus: "opus", mix.PCMU: "PCMU", mix.PCMA: "PCMA", mix.G722: "G722"}

// sharedLines is the state of a peer with bridge.PeerOptions.Mix or SwitchVideo. Two send claims of its own hold the
// m-lines, so negotiation and forwarding treat them like any other. The peer's lock guards it.
type sharedLines struct {
	stream string // MediaStream id of both tracks

	audio    *sendClaim // sends the mix; nil without Mix
	listener *mixListener

	idle  *sendClaim // has the video m-line while nothing is shown; nil without SwitchVideo
	shown *sendClaim // has the video m-line

	placeholder placeholderState
}

// openSharedLines creates the claims for the mix and the switched video.
func (p *peer) openSharedLines() {
	if !p.cfg.Mix && !p.cfg.SwitchVideo {
		return
	}
	s := &p.sharing
	s.stream = bridge.NewPublicationID().String()
	newClaim := func(t bridge.Track) *sendClaim {
		c := &sendClaim{id: bridge.NewPublicationID(), internal: true}
		c.needs, p.sends = []*lineRequest{{kind: kindOf(t)}}, append(p.sends, c)
		return c
	}
	if p.cfg.Mix {
		s.audio = newClaim(bridge.Audio)
		s.audio.o.Codecs[bridge.Audio].Stereo = p.cfg.ForwardSingle
		s.audio.pub = newPublication(s.audio.id)
		s.listener = newMixListener(&p.engine.mixers, nil, newMixSource(&p.engine.timebase, s.audio.pub.tracks[bridge.Audio]).write)
	}
	if p.cfg.SwitchVideo {
		s.idle = newClaim(bridge.Video)
		s.shown = s.idle
	}
}

// sharesLine reports whether all publications use one m-line for a kind of track.
func (p *peer) sharesLine(t bridge.Track) bool {
	return t == bridge.Audio && p.cfg.Mix || t == bridge.Video && p.cfg.SwitchVideo
}

// updateSharedLines applies a claim's options and wish, or its end, to the mix and the switched video. The lock is
// held.
func (p *peer) updateSharedLines(s *sendClaim, dropped bool) error {
	if s == p.sharing.shown && (dropped || s.o.NoVideo) {
		p.moveVideoLine(p.sharing.idle)
	}
	if !p.cfg.Mix {
		return nil
	}
	defer p.chooseAudioTrack(p.engine.now())
	return p.sharing.listener.setHeard(s.id, !dropped && !s.internal && !s.o.NoAudio && !s.wish.Silent)
}

// needsLine reports whether a request of a send claim is waiting for an m-line of its own.
func (p *peer) needsLine(n *lineRequest) bool { return unmet(n) && !p.sharesLine(trackOf(n.kind)) }

// updateMixer joins or leaves the mixer of each of the peer's mixes. The lock is held.
func (p *peer) updateMixer() {
	if p.cfg.Mix {
		p.updateListener(p.sharing.listener, p.sharing.audio.audioLine())
	}
	for _, s := range p.sends {
		if s.mix != nil {
			p.updateListener(s.mix.listener, s.audioLine())
		}
	}
}

// updateListener runs a listener while the client is connected and receives its line. The lock is held.
func (p *peer) updateListener(listener *mixListener, l *line) {
	i := -1
	if !p.closed && l != nil && l.out != nil && l.out.up {
		i = slices.IndexFunc(mixFormats[:], func(name string) bool { return l.out.down.HasFormat(formatsNamed(name)) })
	}
	if i < 0 {
		listener.stop()
	} else if err := listener.start(p.cfg.Room, mix.Codec(i)); err != nil {
		p.log.Warn("cannot join the audio mixer", "error", err)
	}
}

// ShowVideo implements bridge.Peer.
func (p *peer) ShowVideo(id bridge.PublicationID) error {
	return p.runSerialized(func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.IndexFunc(p.sends, func(s *sendClaim) bool { return s.id == id && !s.o.NoVideo })
		switch {
		case !p.cfg.SwitchVideo:
			return bridge.Errorf(bridge.NotSupported, "the peer has no switched video")
		case id.IsZero():
			p.moveVideoLine(p.sharing.idle)
		case i < 0:
			return bridge.Errorf(bridge.NotFound, "the video is not sent on this peer")
		default:
			p.moveVideoLine(p.sends[i])
		}
		return nil
	}, p.allocate, p.events.flush)
}

// moveVideoLine passes the request for the video m-line, with its line, to another claim. The lock is held.
func (p *peer) moveVideoLine(to *sendClaim) {
	from := p.sharing.shown
	if from == to {
		return
	}
	i := slices.IndexFunc(from.needs, func(n *lineRequest) bool { return n.kind == video })
	n := from.needs[i]
	from.free(n)
	from.needs, to.needs, p.sharing.shown = slices.Delete(from.needs, i, i+1), append(to.needs, n), to
	p.resetBackup(from, bridge.Video)
	if n.line != nil {
		p.attach(n.line, to)
	}
}

// mixSource feeds a mix into a track. It implements forward.Upstream. Only one mixer at a time calls write.
type mixSource struct {
	clock  *timebase
	source *forward.Source
	layer  *forward.Layer
	codec  mix.Codec
	header forward.Header

	reportDue int64 // when the next frame gets a sender report
}

func newMixSource(clock *timebase, t *forward.Track) *mixSource {
	s := &mixSource{clock: clock}
	s.source = forward.NewSource(s, &forward.Clock{})
	t.Feed(s.source, clock.now())
	return s
}

func (s *mixSource) write(c mix.Codec, f mix.Frame, skipped int64) {
	if s.layer == nil || s.codec != c {
		n := formatsNamed(mixFormats[c])[0]
		format := &codec.Formats[n]
		s.layer, s.codec = s.source.Add(forward.Spec{Codec: format.Codec, Format: n, Rate: format.Rate, Due: &forward.Due{}}), c
		s.reportDue = 0
	}
	ticks := func(d time.Duration) uint32 { return uint32(d.Milliseconds() * int64(s.layer.Rate) / 1000) }
	h, now := &s.header, s.clock.now()
	h.Seq, h.TS, h.Payload = h.Seq+1, h.TS+ticks(time.Duration(skipped+1)*mix.FrameDuration), f.Payload
	if now >= s.reportDue {
		// The report dates the audio back to its arrival at the mixer, so that the client delays the video to match.
		s.layer.SenderReport(forward.NTPTime(s.clock.begin.Add(time.Duration(now))), h.TS+ticks(mixLatency), now)
		s.reportDue = now + mixReportInterval
	}
	s.layer.Push(h, forward.Arrival{At: now, Level: f.Level, HasLevel: true, Out: f.Out})
}

// RequestKey implements forward.Upstream. Audio has no key frames.
func (*mixSource) RequestKey(*forward.Layer) {}

// Began implements forward.Upstream.
func (*mixSource) Began(*forward.Source, *forward.Layer) {}

// Play implements bridge.Peer.
func (*peer) Play(bridge.Prompt) error { return errNoPrompts() }

// StopPrompts implements bridge.Peer.
func (*peer) StopPrompts() error { return errNoPrompts() }

func errNoPrompts() error {
	return bridge.Errorf(bridge.NotSupported, "only a plain RTP peer can play prompts")
}
