package media

import (
	"slices"
	"sync/atomic"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/oneway"
	"dragoman/media/internal/secure"
	"dragoman/media/layer"
	"dragoman/media/sdp"
)

// sender is one outgoing track.
type sender struct {
	flow    *flow
	kind    webrtc.RTPCodecType
	stream  string // never changes: the ticker reads it at any time
	trackID string // of the MediaStreamTrack; empty: derived from stream
	down    *forward.Down
	repair  uint32 // SSRC of retransmissions; 0: none
	writer  secure.Writer
	track   *forward.Track // nil while not subscribed
	relayed *forward.Track // a relay's track, which never changes; nil for a client
	up      bool           // last value passed to down.SetLive
	named   bool           // each track sent here has its own MediaStream ID
	spent   bool           // such a track has ended; the next one needs a new sender
	missed  bool           // a codec mismatch has been reported
	starved bool           // a pause for lack of bandwidth has been reported
	sub     layer.Subscription
	spatial spatial

	encrypted bool // the track is end-to-end encrypted: clients would decrypt it before they unpack RED
	stills    bool // only stills of this video are wanted
	exempt    bool // a client gets this audio even while it is not among the loudest voices

	noPlaceholder atomic.Bool   // see bridge.LayerWish; the ticker reads it
	delivery      oneway.Stream // guarded by the mutex of the flow's audioWatch
}

func newSender(f *flow, kind webrtc.RTPCodecType, stream string) *sender {
	return &sender{flow: f, kind: kind, stream: stream}
}

// pausedBy reports whether w turns this track off.
func (snd *sender) pausedBy(w bridge.LayerWish) bool {
	return snd.kind == video && (w.NoMore || w.Stills) || snd.kind == audio && w.Silent
}

// initStream creates the outgoing stream. repair is the RTX SSRC, or 0 for none.
func (snd *sender) initStream(ssrc, repair uint32) {
	cfg := forward.DownConfig{SSRC: ssrc, Rate: 48000, Sound: snd.kind == audio, Writer: &snd.writer, Exact: !snd.flow.client, Due: &snd.flow.due}
	if v := snd.flow.viewer; v != nil {
		cfg.Changed = &v.changed
	}
	if r := snd.flow.relay; r != nil {
		cfg.Repairs, cfg.AudioRepairs = &r.budget.repairs[bridge.Video], &r.budget.repairs[bridge.Audio]
	}
	cfg.Recordable = !snd.flow.client
	if snd.kind == video {
		cfg.Rate, cfg.Repair, snd.repair = 90000, repair, repair
		cfg.Blank = snd.flow.placeholder
	}
	snd.writer.Init(snd.flow.link, ssrc)
	snd.down = forward.NewDown(cfg)
	snd.down.SetSelective(snd.flow.client)
}

// canCarry reports whether a codec of the publication was negotiated for this sender.
func (snd *sender) canCarry(pub *publication) bool {
	return pub == nil || snd.down.CanDecode(pub.tracks[trackOf(snd.kind)])
}

// attach subscribes to a track, in place of the current one.
func (snd *sender) attach(t *forward.Track, now int64) {
	snd.detach()
	snd.track, snd.missed, snd.starved = t, false, false
	t.Add(snd.down, now)
	snd.flow.viewer.markChanged()
	snd.flow.demand.signal()
}

// detach ends the subscription.
func (snd *sender) detach() {
	if snd.track != nil {
		snd.track.Remove(snd.down)
		snd.track = nil
		snd.down.SetShare(forward.Share{})
		snd.flow.viewer.markChanged()
		snd.flow.demand.signal()
	}
}

// setLive sets whether the client is connected and receives this track.
func (snd *sender) setLive(up bool, now int64) {
	if snd.down == nil || snd.up == up {
		return
	}
	snd.up = up
	snd.down.SetShare(forward.Share{})
	snd.flow.viewer.markChanged()
	snd.flow.demand.signal()
	snd.down.SetLive(up)
	if snd.track != nil {
		snd.track.Update(now)
	}
	snd.sendPlaceholder(now)
}

func (snd *sender) sendPlaceholder(now int64) {
	if !snd.noPlaceholder.Load() {
		snd.down.Blank(now, codec.VP8)
	}
}

// announce sends the packets that LayerWish.Announce requests. Silence would not decrypt in an encrypted track.
func (snd *sender) announce(s *sendClaim, now int64) {
	name := s.wish.Announce[trackOf(snd.kind)]
	if name == "" || snd.pausedBy(s.wish) {
		return
	}
	for i := range codec.Formats {
		if codec.Formats[i].Name == name && snd.down.Announce(now, i, i == codec.Opus && !snd.encrypted) {
			return
		}
	}
}

// setNegotiated applies the negotiated codecs and header extensions.
func (snd *sender) setNegotiated(l negotiatedLine, now int64) {
	f := codec.PayloadTypes(l.sendableCodecs())
	var rtx []sdp.Codec
	if snd.repair != 0 { // RTX needs its own SSRC
		rtx = l.remote.Codecs
	}
	repairs := codec.RTXTypes(rtx, f)
	ids := forward.Extensions{
		Level: extensionID(l.answer, codec.URILevel),
		Time:  extensionID(l.answer, codec.URITime),
	}
	if snd.kind == video && hasTWCC(l.answer) {
		ids.Number = extensionID(l.answer, codec.URITransport)
		ids.RepeatNumbers = ids.Number != 0 && !allHaveRTX(f, repairs)
	}
	if snd.kind == audio && ids.Time != 0 {
		snd.flow.audio.quiet.Store(true)
	}
	snd.down.SetFormats(f)
	if red, ok := codec.RedundantType(l.remote); ok && snd.kind == audio && snd.flow.client {
		if _, agreed := l.answer.Codec("red"); agreed {
			snd.down.SetRedundant(red, codec.Opus)
		}
	}
	snd.down.SetRepairs(repairs, ids.Number != 0)
	snd.writer.SetExtensions(ids, snd.flow.history(ids.Number != 0))
	if snd.track != nil {
		snd.track.Update(now)
	}
}

// hasTWCC reports whether transport-wide feedback was negotiated.
func hasTWCC(m sdp.Media) bool {
	return slices.ContainsFunc(m.Codecs, func(c sdp.Codec) bool { return slices.Contains(c.Feedback, "transport-cc") })
}

// allHaveRTX reports whether every format has an RTX payload type.
func allHaveRTX(f, repairs forward.Formats) bool {
	for i, pt := range f {
		if pt != forward.NoFormat && repairs[i] == forward.NoFormat {
			return false
		}
	}
	return true
}

// applyAllocation applies the layer that the allocator chose.
func (snd *sender) applyAllocation(now int64) {
	rid, _ := snd.target()
	paused := snd.pausedBy(snd.sub.Wish) || snd.kind == video && snd.sub.Starved()
	if snd.kind == video {
		snd.down.PaceSlides(snd.sub.PaceRate())
		snd.down.SetLimit(snd.limit(), now) // first, so that a start from the cache has the limit
	}
	if snd.down.SetTarget(rid, paused) {
		snd.track.Update(now)
		snd.flow.demand.signal()
	}
	if snd.stills {
		snd.track.SendStills(snd.down, now)
	} else if snd.kind == video {
		snd.track.Still(snd.down, snd.sub.StillRate(), now)
	}
}
