package media

import (
	"slices"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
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
	up      bool           // last value passed to down.SetLive
	named   bool           // each track sent here has its own MediaStream ID
	spent   bool           // such a track has ended; the next one needs a new sender
	missed  bool           // a codec mismatch has been reported
	starved bool           // a pause for lack of bandwidth has been reported
	sub     layer.Subscription
	spatial spatial

	encrypted bool // the track is end-to-end encrypted: clients would decrypt it before they unpack RED
	exempt    bool // a client gets this audio even while it is not among the loudest voices
}

func newSender(f *flow, kind webrtc.RTPCodecType, stream string) *sender {
	return &sender{flow: f, kind: kind, stream: stream}
}

// pausedBy reports whether w turns this track off.
func (o *sender) pausedBy(w bridge.LayerWish) bool {
	return o.kind == video && w.NoMore || o.kind == audio && w.Silent
}

// initStream creates the outgoing stream. repair is the RTX SSRC, or 0 for none.
func (o *sender) initStream(ssrc, repair uint32) {
	cfg := forward.DownConfig{SSRC: ssrc, Rate: 48000, Sound: o.kind == audio, Writer: &o.writer, Exact: !o.flow.client, Due: &o.flow.due}
	if o.kind == video {
		cfg.Rate, cfg.Repair, o.repair = 90000, repair, repair
		cfg.Blank = o.flow.placeholder
	}
	o.writer.Init(o.flow.link, ssrc)
	o.down = forward.NewDown(cfg)
	o.down.SetSelective(o.flow.client)
}

// canCarry reports whether a codec of the publication was negotiated for this sender.
func (o *sender) canCarry(pub *publication) bool {
	if pub == nil {
		return true
	}
	all := pub.tracks[trackOf(o.kind)].Formats()
	return len(all) == 0 || o.down.HasFormat(all)
}

// attach subscribes to a track, in place of the current one.
func (o *sender) attach(t *forward.Track, now int64) {
	o.detach()
	o.track, o.missed, o.starved = t, false, false
	t.Add(o.down, now)
	o.flow.demand.signal()
}

// detach ends the subscription.
func (o *sender) detach() {
	if o.track != nil {
		o.track.Remove(o.down)
		o.track = nil
		o.flow.demand.signal()
	}
}

// setLive sets whether the client is connected and receives this track.
func (o *sender) setLive(up bool, now int64) {
	if o.down == nil || o.up == up {
		return
	}
	o.up = up
	o.flow.demand.signal()
	o.down.SetLive(up)
	if o.track != nil {
		o.track.Update(now)
	}
	o.down.Blank(now, codec.VP8)
}

// announce sends the packets that LayerWish.Announce requests. Silence would not decrypt in an encrypted track.
func (o *sender) announce(s *sendClaim, now int64) {
	name := s.wish.Announce[trackOf(o.kind)]
	if name == "" || o.pausedBy(s.wish) {
		return
	}
	for i := range codec.Formats {
		if codec.Formats[i].Name == name && o.down.Announce(now, i, i == codec.Opus && !o.encrypted) {
			return
		}
	}
}

// setNegotiated applies the negotiated codecs and header extensions.
func (o *sender) setNegotiated(a negotiatedLine, now int64) {
	f := codec.PayloadTypes(a.sendableCodecs())
	var rtx []sdp.Codec
	if o.repair != 0 { // RTX needs its own SSRC
		rtx = a.remote.Codecs
	}
	repairs := codec.RTXTypes(rtx, f)
	ids := forward.Extensions{
		Level: extensionID(a.answer, codec.URILevel),
		Time:  extensionID(a.answer, codec.URITime),
	}
	if o.kind == video && hasTWCC(a.answer) && allHaveRTX(f, repairs) {
		ids.Number = extensionID(a.answer, codec.URITransport)
	}
	o.down.SetFormats(f)
	if red, ok := codec.RedundantType(a.remote); ok && o.kind == audio && o.flow.client {
		if _, agreed := a.answer.Codec("red"); agreed {
			o.down.SetRedundant(red, codec.Opus)
		}
	}
	o.down.SetRepairs(repairs, ids.Number != 0)
	o.writer.SetExtensions(ids, o.flow.history(ids.Number != 0))
	if o.track != nil {
		o.track.Update(now)
	}
}

// hasTWCC reports whether transport-wide feedback was negotiated.
func hasTWCC(m sdp.Media) bool {
	return slices.ContainsFunc(m.Codecs, func(c sdp.Codec) bool { return slices.Contains(c.Feedback, "transport-cc") })
}

// allHaveRTX reports whether every format has an RTX payload type. Only then may packets get
// transport-wide numbers: without RTX a retransmission must be identical to the original.
func allHaveRTX(f, repairs forward.Formats) bool {
	for i, pt := range f {
		if pt != forward.NoFormat && repairs[i] == forward.NoFormat {
			return false
		}
	}
	return true
}

// applyAllocation applies the layer that the allocator chose.
func (o *sender) applyAllocation(now int64) {
	rid, _ := o.target()
	paused := o.pausedBy(o.sub.Wish) || o.kind == video && o.sub.Starved()
	if o.kind == video {
		o.down.SetLimit(o.limit(), now) // first, so that a start from the cache has the limit
	}
	if o.down.SetTarget(rid, paused) {
		o.track.Update(now)
		o.flow.demand.signal()
	}
	if o.kind == video {
		o.track.Still(o.down, o.sub.StillRate(), now)
	}
}
