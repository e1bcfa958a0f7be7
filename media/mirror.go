package media

import (
	"sync"
	"time"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
)

// mirrorQueue is the number of packets that wait for a mirror's goroutine. Further packets are dropped, which the
// subscribers count as loss.
const mirrorQueue = 512

// mirrorTrack copies one track. Its queue keeps the locks of the two publications apart.
type mirrorTrack struct {
	outlet *Outlet
	queue  chan *TimedPacket
	free   chan *TimedPacket // written packets, for reuse
}

func newMirrorTrack() *mirrorTrack {
	return &mirrorTrack{queue: make(chan *TimedPacket, mirrorQueue), free: make(chan *TimedPacket, mirrorQueue)}
}

// Mirror feeds the publication to with the audio and the best video layer of the publication from, which is in room,
// on any node. The copy has its own gates. stop must be called once.
func (e *Engine) Mirror(room bridge.RoomID, from, to bridge.PublicationID) (stop func(), err error) {
	var tracks []*mirrorTrack
	closeTracks := func() {
		for _, m := range tracks {
			m.outlet.Close()
			close(m.queue)
		}
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		m := newMirrorTrack()
		if m.outlet, err = e.NewOutlet(OutletConfig{Publication: from, Track: t, Room: room, Best: t == bridge.Video, WriteTimed: m.enqueue}); err != nil {
			closeTracks()
			return nil, err
		}
		tracks = append(tracks, m)
	}
	in, err := e.NewInlet(to, func(string) { tracks[bridge.Video].outlet.RequestKeyFrame() })
	if err != nil {
		closeTracks()
		return nil, err
	}
	in.SetOrigin()
	in.SetAvailability(Availability{Open: [2]bool{true, true}})
	var copies sync.WaitGroup
	for t, m := range tracks {
		copies.Go(func() { m.copyTo(in, bridge.Track(t)) })
	}
	return func() {
		closeTracks()
		copies.Wait()
		in.Close()
	}, nil
}

func (m *mirrorTrack) enqueue(p *TimedPacket) {
	var packet *TimedPacket
	select {
	case packet = <-m.free:
	default:
		packet = new(TimedPacket)
	}
	payload := append(packet.Payload[:0], p.Payload...)
	*packet = *p
	packet.Payload = payload
	select {
	case m.queue <- packet:
	default:
		m.recycle(packet)
	}
}

func (m *mirrorTrack) recycle(p *TimedPacket) {
	select {
	case m.free <- p:
	default:
	}
}

// copyTo writes the queued packets until the queue or the inlet is closed.
func (m *mirrorTrack) copyTo(in *Inlet, t bridge.Track) {
	var (
		stream   *InletStream
		format   *codec.Format
		reported time.Time
		raw      = make([]byte, 1500)
	)
	for p := range m.queue {
		if p.format != format {
			next, err := in.AddStream(t, "", p.format.Name+";"+p.format.Params)
			if err != nil {
				return
			}
			stream, format = next, p.format
		}
		h := rtp.Header{Version: 2, Marker: p.Marker, SequenceNumber: p.Seq, Timestamp: p.Timestamp}
		raw = append(raw[:h.MarshalSize()], p.Payload...)
		reportDue := p.Arrived.Sub(reported) >= time.Second && !p.Outdated
		if _, err := h.MarshalTo(raw); err == nil && stream.Write(raw, p.Level, p.HasLevel) == nil && reportDue {
			reported = p.Arrived
			stream.SenderReport(rtp.NewAbsCaptureTimeExtension(p.Sampled).Timestamp, p.Timestamp) // the extension holds an NTP time
		}
		m.recycle(p)
	}
}
