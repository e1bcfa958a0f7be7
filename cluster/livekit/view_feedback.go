package livekit

import (
	"sync"
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/report"
	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"dragoman/cluster/livekit/internal/sdkhook"
)

// maxQueuedNACKs is the capacity of a view's queue of NACKs. The engine repeats one that is dropped.
const maxQueuedNACKs = 256

// interceptors replaces the SDK's interceptors, so that the engine sends the NACKs. The SDK's generator ignores audio,
// and requests each lost video packet five times, because it does not see the RTX stream.
func (v *view) interceptors() lksdk.ConnectOption {
	reports, _ := report.NewReceiverInterceptor() // these fail only for invalid options
	feedback, _ := twcc.NewSenderInterceptor()
	return lksdk.WithInterceptors([]interceptor.Factory{reports, feedback, &v.repairs})
}

// acceptSendTime negotiates abs-send-time, from which media/inbound measures the link's queue.
func acceptSendTime(pc *webrtc.PeerConnection) {
	if engine := sdkhook.MediaEngine.Of(pc); engine != nil {
		// This fails only for an invalid direction.
		_ = engine.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: sdp.ABSSendTimeURI}, webrtc.RTPCodecTypeVideo)
	}
}

// repairReader is an interceptor that passes RTX packets to their tracks as they arrive. Pion would hold them until the
// next packet of the media stream.
type repairReader struct {
	interceptor.NoOp
	tracks sync.Map // *atomic.Pointer[inboundTrack] by SSRC; set only for RTX streams
}

// NewInterceptor implements interceptor.Factory.
func (r *repairReader) NewInterceptor(string) (interceptor.Interceptor, error) { return r, nil }

// BindRemoteStream implements interceptor.Interceptor.
func (r *repairReader) BindRemoteStream(info *interceptor.StreamInfo, reader interceptor.RTPReader) interceptor.RTPReader {
	track := new(atomic.Pointer[inboundTrack])
	r.tracks.Store(info.SSRC, track)
	return interceptor.RTPReaderFunc(func(b []byte, a interceptor.Attributes) (int, interceptor.Attributes, error) {
		n, a, err := reader.Read(b, a)
		if t := track.Load(); t != nil && err == nil {
			t.forwardRepair(b[:n])
			n = 0 // Pion skips an empty packet
		}
		return n, a, err
	})
}

// UnbindRemoteStream implements interceptor.Interceptor.
func (r *repairReader) UnbindRemoteStream(info *interceptor.StreamInfo) { r.tracks.Delete(info.SSRC) }

// addTrack passes the track's RTX stream to it, if it has one.
func (r *repairReader) addTrack(t *inboundTrack) {
	value, _ := r.tracks.Load(uint32(t.track.RtxSSRC()))
	if track, ok := value.(*atomic.Pointer[inboundTrack]); ok {
		track.Store(t)
	}
}

// queueNACK does not block, because the engine's ticker calls it.
func (t *inboundTrack) queueNACK(seqs []uint16) {
	ssrc := uint32(t.track.SSRC())
	select {
	case t.view.nacks <- &rtcp.TransportLayerNack{SenderSSRC: ssrc, MediaSSRC: ssrc, Nacks: rtcp.NackPairsFromSequenceNumbers(seqs)}:
	default:
	}
}

// sendNACKs writes the queued NACKs until the connection ends.
func (v *view) sendNACKs(pc *webrtc.PeerConnection, ended <-chan struct{}) {
	for pc != nil {
		select {
		case nack := <-v.nacks:
			_ = pc.WriteRTCP([]rtcp.Packet{nack}) // an error equals a lost NACK
		case <-ended:
			return
		}
	}
}

// sendKeyFrameRequests sends the PLIs that are due.
func (v *view) sendKeyFrameRequests(now time.Time) {
	gap := keyTime
	if v.views.readBudget(now) > 0 {
		gap = limitedKeyTime
	}
	for at, sub := range v.subs {
		t := v.inboundFor(at, sub.sid)
		in := t.sink()
		switch {
		case in == nil:
		case sub.choice.Paused: // the server resumes with a key frame
			t.key.Store(false)
			t.pli = keyRequest{at: now}
		case t.key.Load() && now.Sub(t.pli.at) >= gap:
			t.key.Store(false)
			t.pli = keyRequest{at: now, roundTrip: v.roundTrip, repeats: maxKeyRepeats}
			t.rp.WritePLI(t.track.SSRC())
		case v.budgeted.Load() && t.pli.isUnanswered(now, in.LastKeyFrame):
			t.pli = keyRequest{at: now, roundTrip: v.roundTrip, repeats: t.pli.repeats - 1}
			t.rp.WritePLI(t.track.SSRC())
		}
	}
}

// maxKeyRepeats bounds the repetitions of a PLI. After a PLI, a LiveKit server ignores NACKs until it has sent a key
// frame, although it drops a PLI that follows another within a second.
const maxKeyRepeats = 3

// keyRequest is a track's latest PLI.
type keyRequest struct {
	at        time.Time
	roundTrip time.Duration
	repeats   int // how many more may follow
}

// isUnanswered reports whether to repeat the PLI. A key frame that was already on its way is no response.
func (r keyRequest) isUnanswered(now time.Time, lastKeyFrame func() time.Time) bool {
	return r.repeats > 0 && now.Sub(r.at) >= limitedKeyTime && lastKeyFrame().Before(r.at.Add(r.roundTrip))
}
