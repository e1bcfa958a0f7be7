package livekit

import (
	"encoding/binary"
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
	"dragoman/media/inbound"
)

// inboundTrack is an RTP stream received from LiveKit.
type inboundTrack struct {
	view    *view
	at      target
	sid     string
	track   *webrtc.TrackRemote
	rp      *lksdk.RemoteParticipant
	in      atomic.Pointer[trackSink] // nil while the engine does not want the stream
	key     atomic.Bool               // a key frame is needed
	pli     keyRequest                // owned by the view's goroutine
	packets atomic.Uint64

	levelID, timeID uint8 // of the header extensions for the audio level (RFC 6464) and abs-send-time; 0: none
}

// trackSink is an inbound track's stream in the engine and in the link's budget.
type trackSink struct {
	*media.InletStream
	link *inbound.Stream
}

func (s *trackSink) close() {
	s.Close()
	s.link.Close()
}

// sink returns nil if the track is nil or not attached.
func (t *inboundTrack) sink() *trackSink {
	if t == nil {
		return nil
	}
	return t.in.Load()
}

// demandPollInterval is how often an unused stream checks whether it is needed again.
const demandPollInterval = 50 * time.Millisecond

const forever = time.Duration(math.MaxInt64)

// run reads the stream until it ends, and forwards it to the engine while there is demand. The demand and the
// inlet may disappear and return without the server noticing.
func (t *inboundTrack) run(pub *lksdk.RemoteTrackPublication) {
	pub.OnRTCP(t.handleRTCP)
	t.levelID = extensionID(pub.Receiver(), sdp.AudioLevelURI)
	t.timeID = extensionID(pub.Receiver(), sdp.ABSSendTimeURI)
	t.view.repairs.addTrack(t)
	for {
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
			more = t.forwardPackets()
			t.detach(p)
		}
		if !more {
			return
		}
	}
}

func (t *inboundTrack) handleRTCP(p rtcp.Packet) {
	if r, ok := p.(*rtcp.SenderReport); ok {
		if in := t.sink(); in != nil {
			in.SenderReport(r.NTPTime, r.RTPTime)
		}
	}
	if budget, ok := media.ParseBudgetReport(p); ok {
		t.view.views.reported.Store(&budgetReport{budget, time.Now()})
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
	link := v.views.cfg.link.Add(inbound.Config{Audio: t.at.track == bridge.Audio, Budgeted: v.budgeted.Load(), SendNACK: t.queueNACK, Changed: v.nudge})
	to, err := in.AddRepairedStream(t.at.track, t.at.rid, codec, link.RequestRepairs)
	if err != nil {
		link.Close()
	}
	if bridge.CodeOf(err) == bridge.Closed {
		return nil, nil // the inlet has just closed
	} else if err != nil {
		return nil, err
	}
	t.in.Store(&trackSink{to, link})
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
	t.in.Swap(nil).close()
}

// forwardPackets writes packets to the engine until it refuses them. It reports false if the stream has ended.
func (t *inboundTrack) forwardPackets() bool {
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
		err = h.Parse(buf[:n])
		if err != nil {
			continue
		}
		missed := in.link.Receive(t.describePacket(&h, n))
		if missed > 0 {
			count.missed.Add(uint64(missed))
		}
		if loud := h.Extension(t.levelID); len(loud) > 0 {
			err = in.Write(buf[:n], loud[0], true)
		} else {
			err = in.Write(buf[:n], 0, false)
		}
		if err != nil {
			return true // the inlet is closed, or the publication has another source
		}
	}
}

func (t *inboundTrack) describePacket(h *forward.Header, size int) inbound.Packet {
	return inbound.Packet{Seq: h.Seq, Size: size, Marker: h.Marker, SendTime: h.Extension(t.timeID)}
}

// forwardRepair restores the original of an RTX packet (RFC 4588, 4) in place, and writes it to the engine.
func (t *inboundTrack) forwardRepair(b []byte) {
	const seqSize = 2
	var h forward.Header
	in, err := t.sink(), h.Parse(b)
	if in == nil || err != nil || len(h.Payload) < seqSize {
		return
	}
	t.view.views.count.bytes.Add(uint64(len(b)))
	original := binary.BigEndian.Uint16(h.Payload)
	needed := in.link.ReceiveRepair(t.describePacket(&h, len(b)), original)
	if !needed {
		return
	}
	binary.BigEndian.PutUint16(b[2:], original)
	copy(b[seqSize:], b[:len(b)-int(h.Padding)-len(h.Payload)])
	_ = in.Write(b[seqSize:], 0, false) // forwardPackets gets the same error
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

// extensionID returns the ID of a header extension, or 0.
func extensionID(r *webrtc.RTPReceiver, uri string) uint8 {
	if r != nil {
		for _, x := range r.GetParameters().HeaderExtensions {
			if x.URI == uri && x.ID > 0 && x.ID < 256 {
				return uint8(x.ID)
			}
		}
	}
	return 0
}
