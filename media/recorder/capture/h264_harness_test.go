package capture

import (
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/frames"
	"dragoman/media/h264/h264test"
)

// encoder sends an h264test.Stream straight to a capture, in virtual time. Unlike package forward, it passes on every packet.
type encoder struct {
	*publisher
	stream *h264test.Stream
	write  func(*media.TimedPacket)
	seq    atomic.Uint64 // the capture reads it
}

func (e *encoder) RequestKeyFrame()  { e.WantKey.Store(true) }
func (*encoder) Fit(int, int) string { return "" }
func (e *encoder) Received() uint64  { return e.seq.Load() }
func (*encoder) Close()              {}

// newEncoder adds a live source. The stream's time 0 is the start of the capture.
func (r *rig) newEncoder(s *h264test.Stream) *encoder {
	e := &encoder{publisher: r.newPublisher("Ann", bridge.Camera), stream: s}
	r.subscribe = func(cfg media.OutletConfig) (frames.Outlet, error) {
		e.write = cfg.WriteTimed
		return e, nil
	}
	e.set(absent, live)
	return e
}

// sendFrames sends Frames[from:to], each at its time.
func (e *encoder) sendFrames(from, to int) {
	for _, f := range e.stream.Frames[from:to] {
		e.sendPackets(f.SendAt, f.Packets)
	}
}

func (e *encoder) sendPackets(at time.Duration, packets []h264test.Packet) {
	time.Sleep(at - time.Since(e.r.start)) // virtual time
	for _, p := range packets {
		e.write(&media.TimedPacket{
			Codec: frames.H264, Rate: videoRate, Seq: uint16(e.seq.Add(1)), Timestamp: p.Timestamp - videoRate, Marker: p.Marker, Payload: p.Payload,
			Arrived: time.Now(), Sampled: e.r.start.Add(frames.RTPDuration(p.Timestamp, videoRate)),
		})
	}
	time.Sleep(time.Millisecond) // virtual time; a capture that ends now includes the frame
}

// sendDamaged sends a frame without its last packet.
func (e *encoder) sendDamaged(i int) {
	f := e.stream.Frames[i]
	e.sendPackets(f.SendAt, f.Packets[:len(f.Packets)-1])
	e.seq.Add(1)
}

func videoGaps(x *Index) (reasons []string) {
	for _, e := range eventsOf(x, EventGap) {
		if e.Track == "video" {
			reasons = append(reasons, e.Reason)
		}
	}
	return reasons
}
