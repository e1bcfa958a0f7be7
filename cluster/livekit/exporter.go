package livekit

import (
	"io"
	"sync"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/transport/v5/packetio"
	"github.com/pion/webrtc/v4"

	"dragoman/cluster/livekit/internal/sdkhook"
	"dragoman/media"
)

// exporter connects the publishing peer connections to one server with that server's budget.
type exporter struct {
	uplink *media.Uplink

	mu     sync.Mutex
	layers map[*publishedLayer]*lksdk.Room
}

// newExporter returns nil for a node without a media engine.
func newExporter(engine *media.Engine) *exporter {
	if engine == nil {
		return nil
	}
	return &exporter{uplink: engine.NewUplink(), layers: map[*publishedLayer]*lksdk.Room{}}
}

func (e *exporter) addLayer(l *publishedLayer, room *lksdk.Room) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.layers[l] = room
}

func (e *exporter) removeLayer(l *publishedLayer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.layers, l)
}

// findLayer returns the layer that Pion has bound to an SSRC, or nil.
func (e *exporter) findLayer(room *lksdk.Room, ssrc uint32) *publishedLayer {
	e.mu.Lock()
	defer e.mu.Unlock()
	for l, in := range e.layers {
		if in == room && l.track.SSRC() == webrtc.SSRC(ssrc) {
			return l
		}
	}
	return nil
}

// install hands the RTP and the feedback of a new publishing peer connection to the engine. e may be nil.
func (e *exporter) install(room *lksdk.Room, pc *webrtc.PeerConnection, settings *webrtc.SettingEngine) {
	chain := sdkhook.Interceptor.Of(pc)
	codecs := sdkhook.MediaEngine.Of(pc)
	if e == nil || chain == nil || codecs == nil {
		return
	}
	codecs.RegisterFeedback(webrtc.RTCPFeedback{Type: webrtc.TypeRTCPFBNACK}, webrtc.RTPCodecTypeAudio)
	repairedRID := webrtc.RTPHeaderExtensionCapability{URI: sdp.SDESRepairRTPStreamIDURI}
	_ = codecs.RegisterHeaderExtension(repairedRID, webrtc.RTPCodecTypeVideo)           // fails only for an invalid direction
	conn := e.uplink.Connect(func(packets []rtcp.Packet) { _ = pc.WriteRTCP(packets) }) // reports are periodic
	*chain = &streamBinder{Interceptor: *chain, exporter: e, room: room, conn: conn}
	settings.BufferFactory = func(kind packetio.BufferPacketType, _ uint32) io.ReadWriteCloser {
		b := &feedbackBuffer{queue: packetio.NewBuffer(), conn: conn, isRTCP: kind == packetio.RTCPBufferPacket}
		b.queue.SetLimitSize(feedbackBufferSize)
		return b
	}
}

// streamBinder wraps the SDK's interceptors. Outgoing RTP bypasses them.
type streamBinder struct {
	interceptor.Interceptor
	exporter *exporter
	room     *lksdk.Room
	conn     *media.UplinkConn
}

// BindLocalStream implements interceptor.Interceptor.
func (b *streamBinder) BindLocalStream(info *interceptor.StreamInfo, w interceptor.RTPWriter) interceptor.RTPWriter {
	if l := b.exporter.findLayer(b.room, info.SSRC); l != nil {
		l.bind(b.conn, info, w)
	}
	plain := *info
	plain.RTCPFeedback = nil // the SDK needs no retransmission buffer, but still responds to extended reports
	return b.Interceptor.BindLocalStream(&plain, w)
}

// UnbindLocalStream implements interceptor.Interceptor.
func (b *streamBinder) UnbindLocalStream(info *interceptor.StreamInfo) {
	if l := b.exporter.findLayer(b.room, info.SSRC); l != nil {
		l.unbind(info.SSRC)
	}
	b.Interceptor.UnbindLocalStream(info)
}

// feedbackBufferSize limits the RTCP of one SSRC that waits for the SDK, in bytes. Further packets are dropped.
const feedbackBufferSize = 8 << 10

// feedbackBuffer receives the decrypted packets for one SSRC. Unlike an interceptor, it also gets the transport-wide
// feedback that names an RTX stream.
type feedbackBuffer struct {
	queue  *packetio.Buffer
	conn   *media.UplinkConn
	isRTCP bool
}

// Write implements io.Writer. Pion has already split compound packets.
func (b *feedbackBuffer) Write(packet []byte) (int, error) {
	if !b.isRTCP {
		return len(packet), nil
	}
	consumed := b.conn.HandleRTCP(packet)
	if consumed {
		return len(packet), nil
	}
	return b.queue.Write(packet, nil)
}

// Read implements io.Reader.
func (b *feedbackBuffer) Read(packet []byte) (int, error) {
	n, _, err := b.queue.Read(packet, nil)
	return n, err
}

// Close implements io.Closer.
func (b *feedbackBuffer) Close() error { return b.queue.Close() }
