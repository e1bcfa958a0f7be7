package livekit

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	sdkmedia "github.com/pion/webrtc/v4/pkg/media"

	"dragoman/media"
)

// publishedLayer is a simulcast layer, or the whole track without simulcast.
type publishedLayer struct {
	engine *media.Engine
	source media.OutletConfig // without Write and Stream
	screen bool
	track  *lksdk.LocalTrack
	probe  *demandProbe // nil if the layer is always sent
	asked  atomic.Int64 // time of LiveKit's last key frame request, in Unix nanoseconds

	mu             sync.Mutex    // guards the fields below
	out            *media.Outlet // nil while the track is not bound to a peer connection
	ssrc           uint32        // of out
	paused, closed bool
	packets, bytes uint64 // of earlier outlets
}

// bind starts to send the layer on a negotiated stream. The SDK binds a track again after a reconnect.
func (l *publishedLayer) bind(conn *media.UplinkConn, info *interceptor.StreamInfo, srtp interceptor.RTPWriter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	l.closeOutlet()
	w := newStreamWriter(l.track, info, srtp)
	cfg := l.source
	cfg.Write, cfg.Stream = w.write, w.describeStream(info)
	cfg.Stream.Conn, cfg.Stream.Screen = conn, l.screen
	out, err := l.engine.NewOutlet(cfg)
	if err != nil { // the engine is closed
		return
	}
	l.out, l.ssrc = out, info.SSRC
	out.Pause(l.paused)
	out.RequestKeyFrame()
}

// unbind undoes bind, unless the layer already has a newer stream.
func (l *publishedLayer) unbind(ssrc uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ssrc == ssrc {
		l.closeOutlet()
	}
}

// closeOutlet keeps the outlet's counters. The lock is held.
func (l *publishedLayer) closeOutlet() {
	if l.out == nil {
		return
	}
	l.out.Close()
	c := l.out.Stats()
	l.packets += c.Packets
	l.bytes += c.Bytes
	l.out = nil
}

// withOutlet calls use if the layer is bound.
func (l *publishedLayer) withOutlet(use func(*media.Outlet)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.out != nil {
		use(l.out)
	}
}

func (l *publishedLayer) requestKeyFrame() { l.withOutlet((*media.Outlet).RequestKeyFrame) }

func (l *publishedLayer) pause(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paused = on
	if l.out != nil {
		l.out.Pause(on)
	}
}

// countSent returns the packets and the bytes of payload that were sent.
func (l *publishedLayer) countSent() (packets, bytes uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.out == nil {
		return l.packets, l.bytes
	}
	c := l.out.Stats()
	return l.packets + c.Packets, l.bytes + c.Bytes
}

// close closes the layer's outlet and track, and stops its probe.
func (l *publishedLayer) close() {
	l.mu.Lock()
	l.closed = true
	l.closeOutlet()
	l.mu.Unlock()
	if l.probe != nil {
		l.probe.over.Store(true)
	}
	_ = l.track.Close() // it never fails
}

// wanted reports whether LiveKit wants the layer.
func (l *publishedLayer) wanted(now time.Time) bool {
	return l.probe == nil || now.UnixNano()-l.probe.at.Load() <= int64(4*probeInterval) ||
		now.UnixNano()-l.asked.Load() <= int64(askedTime)
}

// demandProbe detects whether LiveKit wants a layer. The SDK does not expose that, but it asks a sample provider
// for the audio level only while the layer is enabled. demandProbe is an lksdk.AudioSampleProvider that provides
// empty samples.
type demandProbe struct {
	lksdk.BaseSampleProvider
	at   atomic.Int64 // when the layer was last wanted, in Unix nanoseconds
	note func()       // called when the layer is wanted again
	over atomic.Bool  // the layer is closed; the SDK's Close misses a writer that is just starting
}

// NextSample implements lksdk.SampleProvider.
func (p *demandProbe) NextSample(ctx context.Context) (sdkmedia.Sample, error) {
	if p.over.Load() {
		return sdkmedia.Sample{}, io.EOF
	}
	return sdkmedia.Sample{Duration: probeInterval}, ctx.Err()
}

// CurrentAudioLevel implements lksdk.AudioSampleProvider.
func (p *demandProbe) CurrentAudioLevel() uint8 {
	now := time.Now().UnixNano()
	if now-p.at.Swap(now) > int64(4*probeInterval) {
		p.note()
	}
	return 0
}
