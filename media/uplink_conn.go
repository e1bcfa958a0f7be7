package media

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

const (
	// unnumberedTime is how long a new simulcast layer has no transport-wide numbers. A LiveKit server reports its
	// packets as lost until it has identified their SSRC.
	unnumberedTime = int64(300 * time.Millisecond)
	// limitedKeyGap is the shortest time between the server's key frame requests for a track on a limited link.
	limitedKeyGap = int64(4 * time.Second)
)

// UplinkConn is one peer connection of an Uplink. It need not be closed.
type UplinkConn struct {
	link     *Uplink
	sendRTCP func([]rtcp.Packet)
	history  estimate.History
	numbered atomic.Uint32 // packets in history

	// Guarded by the link's mu.
	connection estimate.Connection
	streams    []*uplinkStream
}

// Connect adds a peer connection. sendRTCP sends its sender reports, and must not block.
func (u *Uplink) Connect(sendRTCP func([]rtcp.Packet)) *UplinkConn {
	return &UplinkConn{link: u, sendRTCP: sendRTCP}
}

// HandleRTCP handles one packet of a compound packet, and reports whether the caller can discard it. Key frame requests
// are left to the caller. A REMB is ignored, because it concerns the server's viewers and not the link.
func (c *UplinkConn) HandleRTCP(b []byte) (consumed bool) {
	c.link.mu.Lock()
	defer c.link.mu.Unlock()
	if len(c.streams) == 0 {
		return false
	}
	now := c.link.engine.now()
	if estimate.IsFeedback(b) {
		c.connection.Batched = c.connection.Batched && estimate.CountReported(b) >= estimate.Batch
		c.connection.TWCC(time.Duration(now), &c.history, b)
		return true
	}
	packets, err := rtcp.Unmarshal(b)
	if err != nil {
		return true
	}
	switch p := packets[0].(type) {
	case *rtcp.TransportLayerNack:
		if s := c.findStream(p.MediaSSRC); s != nil {
			s.handleNACK(expandNACK(p.Nacks), now)
		}
		return true
	case *rtcp.ReceiverReport:
		c.handleReports(p.Reports, now)
	}
	return false
}

func (c *UplinkConn) findStream(ssrc uint32) *uplinkStream {
	if i := slices.IndexFunc(c.streams, func(s *uplinkStream) bool { return s.SSRC == ssrc }); i >= 0 {
		return c.streams[i]
	}
	return nil
}

func (c *UplinkConn) handleReports(reports []rtcp.ReceptionReport, now int64) {
	for _, r := range reports {
		if rtt, ok := forward.RoundTrip(r.LastSenderReport, r.Delay, c.link.engine.begin.Add(time.Duration(now))); ok {
			c.link.roundTrip = rtt
		}
		if s := c.findStream(r.SSRC); s != nil {
			s.outlet.down.NoteReport(r.LastSequenceNumber, r.TotalLost)
		}
	}
}

// measureLoss adds the last second to total. It passes the loss of video without transport-wide numbers to the estimator.
func (c *UplinkConn) measureLoss(total *forward.Delivery, now int64) {
	var packets, lost uint64
	unnumbered := false
	for _, s := range c.streams {
		d, _ := s.outlet.down.TakeDelivery()
		packets += d.Packets
		lost += d.Lost
		if s.track.kind == video && s.NumberID == 0 {
			c.connection.Sent(time.Duration(now), int(d.Bytes))
			unnumbered = true
		}
	}
	total.Packets += packets
	total.Lost += lost
	if unnumbered {
		c.connection.Loss(time.Duration(now), uint8(255*lost/max(packets, 1)))
	}
}

// UplinkStream is the RTP stream that was negotiated for an outlet. The outlets of one track and connection are its
// simulcast layers.
type UplinkStream struct {
	Conn             *UplinkConn
	Codec            string // "opus", "VP8", …
	Screen           bool
	SSRC, RepairSSRC uint32 // RepairSSRC is 0 without RTX (RFC 4588)
	PT, RepairPT     uint8
	NumberID         uint8 // one-byte header extension of transport-wide sequence numbers; 0: not negotiated
}

// uplinkStream is an outlet's part in an Uplink.
type uplinkStream struct {
	UplinkStream
	outlet *Outlet
	track  *uplinkTrack

	counted    forward.DownStats // at the last check; guarded by the link's mu
	reportedAt int64             // used only by the ticker
	loss       largeLoss

	// Used by write.
	startedAt int64
	number    [2]byte
}

// newUplinkStream creates the outlet's Down from cfg.
func newUplinkStream(o *Outlet, cfg forward.DownConfig) *uplinkStream {
	s := &uplinkStream{UplinkStream: *o.cfg.Stream, outlet: o}
	if s.RepairSSRC == 0 || o.cfg.Track == bridge.Audio {
		s.NumberID = 0 // a retransmission on the media SSRC must be bit-identical
	}
	cfg.SSRC, cfg.Repair, cfg.Writer = s.SSRC, s.RepairSSRC, &outletWriter{write: s.write}
	cfg.Repairs, cfg.AudioRepairs = &s.Conn.link.repairs[bridge.Video], &s.Conn.link.repairs[bridge.Audio]
	o.down = forward.NewDown(cfg)
	o.down.SetFormats(formatsOfCodec(s.Codec, s.PT))
	o.down.SetRepairs(formatsOfCodec(s.Codec, s.RepairPT), s.NumberID != 0)
	return s
}

// formatsOfCodec gives all formats of a codec one payload type.
func formatsOfCodec(name string, pt uint8) (all forward.Formats) {
	for i := range all {
		all[i] = forward.NoFormat
		if i < len(codec.Formats) && strings.EqualFold(codec.Formats[i].Name, name) {
			all[i] = pt
		}
	}
	return all
}

// write adds the transport-wide sequence number, and calls OutletConfig.Write.
func (s *uplinkStream) write(h *rtp.Header, payload []byte, level uint8, hasLevel bool) error {
	if s.NumberID != 0 {
		s.addNumber(h, forward.HeaderSize+len(payload)+int(h.PaddingSize))
	}
	return s.outlet.cfg.Write(h, payload, level, hasLevel)
}

func (s *uplinkStream) addNumber(h *rtp.Header, size int) {
	now := s.outlet.engine.now()
	isLayer := h.SSRC == s.SSRC && s.outlet.cfg.RID != ""
	if isLayer && s.startedAt == 0 {
		s.startedAt = now
	}
	if isLayer && now-s.startedAt < unnumberedTime {
		return
	}
	s.Conn.numbered.Add(1)
	binary.BigEndian.PutUint16(s.number[:], s.Conn.history.Next(time.Duration(now), size))
	_ = h.SetExtension(s.NumberID, s.number[:]) // the first extension never fails
}

// tick ticks the link, and sends a sender report and a pending key frame request if they are due.
func (s *uplinkStream) tick(now int64) {
	s.Conn.link.tick(now)
	retimed := s.outlet.down.TakeRetimed()
	if retimed || now-s.reportedAt >= int64(time.Second) {
		s.sendReport(now)
	}
	s.checkRepair(now)
	if s.outlet.key.Load() {
		s.forwardKeyRequest(now)
	}
}

func (s *uplinkStream) sendReport(now int64) {
	s.reportedAt = now
	if ts, packets, octets, ok := s.outlet.down.Report(now); ok {
		ntp := forward.NTPTime(s.outlet.engine.begin.Add(time.Duration(now)))
		s.Conn.sendRTCP([]rtcp.Packet{&rtcp.SenderReport{SSRC: s.SSRC, NTPTime: ntp, RTPTime: ts, PacketCount: packets, OctetCount: octets}})
	}
}

// forwardKeyRequest passes a pending request to the publisher, or defers it while the link is limited.
func (s *uplinkStream) forwardKeyRequest(now int64) {
	u, t, o := s.Conn.link, s.track, s.outlet
	u.mu.Lock()
	defer u.mu.Unlock()
	if o.withheld {
		o.key.Store(false)
		return
	}
	isNarrow := u.limited || u.lossWithin(1) > overloadLoss
	isEarly := now != t.keyRequestAt && now-t.keyRequestAt < limitedKeyGap // the layers of a track request together
	if isNarrow && isEarly {
		return
	}
	t.keyRequestAt = now
	s.loss.abandon()
	o.key.Store(false)
	o.down.WantKey(now)
}
