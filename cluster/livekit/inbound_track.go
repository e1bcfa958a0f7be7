package livekit

import (
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
)

// inboundTrack is an RTP stream received from LiveKit.
type inboundTrack struct {
	view    *view
	at      target
	sid     string
	track   *webrtc.TrackRemote
	rp      *lksdk.RemoteParticipant
	in      atomic.Pointer[media.InletStream] // nil while the engine does not want the stream
	key     atomic.Bool                       // a key frame is needed
	asked   time.Time                         // time of the last PLI; owned by the view's goroutine
	packets atomic.Uint64
}

// demandPollInterval is how often an unused stream checks whether it is needed again.
const demandPollInterval = 50 * time.Millisecond

const forever = time.Duration(math.MaxInt64)

// run reads the stream until it ends, and forwards it to the engine while there is demand. The demand and the
// inlet may disappear and return without the server noticing.
func (t *inboundTrack) run(pub *lksdk.RemoteTrackPublication) {
	pub.OnRTCP(func(p rtcp.Packet) {
		if in := t.in.Load(); in != nil {
			if r, ok := p.(*rtcp.SenderReport); ok {
				in.SenderReport(r.NTPTime, r.RTPTime)
			}
		}
	})
	for level := levelID(pub.Receiver()); ; {
		p, err := t.attach()
		if err != nil {
			t.view.views.count.refused.Add(1)
			t.view.views.cfg.log.Warn("cannot forward a LiveKit track", "publication", t.at.pub, "err", err)
			t.discard(forever)
			return
		}
		var more bool
		if p == nil {
			more = t.discard(demandPollInterval)
		} else {
			more = t.forwardPackets(level)
			t.detach(p)
		}
		if !more {
			return
		}
	}
}

// attach connects the stream to the engine if it matches a current subscription and there is demand. Otherwise it
// returns nil.
func (t *inboundTrack) attach() (*remotePublication, error) {
	v := t.view
	v.mu.Lock()
	asked := v.asked[t.at] == t.sid
	v.mu.Unlock()
	p, in := v.views.inlet(t.at)
	if !asked || in == nil {
		return nil, nil // the stream is not needed
	}
	_, codec, _ := strings.Cut(t.track.Codec().MimeType, "/")
	if line := t.track.Codec().SDPFmtpLine; line != "" && t.at.track == bridge.Video {
		codec += ";" + line
	}
	to, err := in.AddStream(t.at.track, t.at.rid, codec)
	if bridge.CodeOf(err) == bridge.Closed {
		return nil, nil // the inlet has just closed
	} else if err != nil {
		return nil, err
	}
	t.in.Store(to)
	p.keys.Lock()
	p.flows[t.at] = t
	p.keys.Unlock()
	t.key.Store(t.at.track == bridge.Video)
	v.nudge()
	return p, nil
}

// detach disconnects the stream from the engine.
func (t *inboundTrack) detach(p *remotePublication) {
	p.keys.Lock()
	if p.flows[t.at] == t {
		delete(p.flows, t.at)
	}
	p.keys.Unlock()
	t.in.Swap(nil).Close()
}

// forwardPackets writes packets to the engine until it refuses them. It reports false if the stream has ended.
// level is the ID of the audio level header extension, or 0.
func (t *inboundTrack) forwardPackets(level uint8) bool {
	count, in := &t.view.views.count, t.in.Load()
	var h forward.Header
	for buf := make([]byte, 1600); ; {
		n, _, err := t.track.Read(buf)
		if err != nil {
			return false
		}
		t.packets.Add(1)
		count.packets.Add(1)
		count.bytes.Add(uint64(n))
		var loud []byte
		if level != 0 && h.Parse(buf[:n]) == nil {
			loud = h.Extension(level)
		}
		if len(loud) > 0 {
			err = in.Write(buf[:n], loud[0], true)
		} else {
			err = in.Write(buf[:n], 0, false)
		}
		if err != nil && !errors.Is(err, forward.ErrMalformed) {
			return true // the inlet is closed, or the publication has another source
		}
	}
}

// discard reads and drops packets for up to the given time, because the SDK would buffer them. It reports false if
// the stream has ended.
func (t *inboundTrack) discard(most time.Duration) bool {
	began := time.Now()
	for buf := make([]byte, 1600); time.Since(began) < most; {
		if _, _, err := t.track.Read(buf); err != nil {
			return false
		}
	}
	return true
}

// levelID returns the ID of the audio level header extension (RFC 6464), or 0.
func levelID(r *webrtc.RTPReceiver) uint8 {
	if r != nil {
		for _, x := range r.GetParameters().HeaderExtensions {
			if x.URI == sdp.AudioLevelURI && x.ID > 0 && x.ID < 256 {
				return uint8(x.ID)
			}
		}
	}
	return 0
}
