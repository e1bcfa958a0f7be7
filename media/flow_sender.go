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
	down    *forward.Down
	repair  uint32 // SSRC of retransmissions; 0: none
	writer  secure.Writer
	track   *forward.Track // nil: carries nothing
	up      bool           // live has been told the down
	named   bool           // its tracks have streams of their own
	spent   bool           // such a track has ended: the next needs another sender
	missed  bool           // a mismatch has been told
	starved bool           // a pause for want of bandwidth has been told
	sub     layer.Subscription
}

func newSender(f *flow, kind webrtc.RTPCodecType, stream string) *sender {
	return &sender{flow: f, kind: kind, stream: stream}
}

// pausedBy reports whether a wish is for nothing of this track.
func (o *sender) pausedBy(w bridge.LayerWish) bool {
	return o.kind == video && w.NoMore || o.kind == audio && w.Silent
}

// begin makes the stream with its SSRCs, for packets and for
// retransmissions, of which there may be none.
func (o *sender) begin(ssrc, repair uint32) {
	cfg := forward.DownConfig{SSRC: ssrc, Rate: 48000, Sound: o.kind == audio, Writer: &o.writer, Exact: !o.flow.client, Due: &o.flow.due}
	if o.kind == video {
		cfg.Rate, cfg.Repair, o.repair = 90000, repair, repair
		cfg.Blank = o.flow.placeholder
	}
	o.writer.Init(o.flow.link, ssrc)
	o.down = forward.NewDown(cfg)
}

// canCarry reports whether what a publication has can be sent here.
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

// setLive says whether packets get to the client.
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

// setNegotiated takes what was negotiated.
func (o *sender) setNegotiated(a negotiatedLine, now int64) {
	f := codec.PayloadTypes(a.theirs.Codecs)
	var rtx []sdp.Codec
	if o.repair != 0 { // without an SSRC for them there are no retransmissions
		rtx = a.theirs.Codecs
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
	if red, ok := codec.RedundantType(a.theirs); ok && o.kind == audio && o.flow.client {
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

// applyAllocation sends what was allocated.
func (o *sender) applyAllocation(now int64) {
	rid, paused := "", o.pausedBy(o.sub.Wish) || o.kind == video && o.sub.Starved()
	if at := o.sub.Target(); at >= 0 {
		rid = o.sub.Layers[at].RID
	}
	if o.down.SetTarget(rid, paused) {
		o.track.Update(now)
		o.flow.demand.signal()
	}
	if o.kind == video {
		o.down.SetBaseOnly(o.sub.BaseOnly(), now)
		o.track.Still(o.down, o.sub.StillRate(), now)
	}
}
