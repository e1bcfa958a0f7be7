//go:build long && !race && linux

package sites

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"

	"dragoman/media/synth"
)

const (
	// decodeTimeout is how long packets may arrive without a decodable frame before the viewer requests a key frame.
	decodeTimeout = 3 * time.Second
	// firstFrameTimeout replaces decodeTimeout until the first frame.
	firstFrameTimeout = 500 * time.Millisecond
)

// series is a list that only grows. It is safe for concurrent use.
type series[T any] struct {
	mu    sync.Mutex
	items []T
}

func (s *series[T]) add(item T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.items = append(s.items, item)
}

func (s *series[T]) all() []T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.items
}

// packetID identifies an audio packet or a data message. It has the layout of synth.Sound after the first byte.
type packetID struct{ Number, Source uint32 }

// arrivals maps each packetID to the time of its first arrival.
type arrivals struct{ sync.Map }

func (a *arrivals) record(payload []byte) {
	var id packetID
	_, err := binary.Decode(payload, binary.BigEndian, &id)
	if err == nil {
		a.LoadOrStore(id, time.Now())
	}
}

// audience records the input of one site's viewers. Each meeting has one viewer there.
type audience struct {
	audio, messages arrivals
	frames          series[videoFrame] // decodable ones
	departures      atomic.Int64       // of other participants, or of a viewer itself

	nackSender atomic.Pointer[webrtc.PeerConnection] // for a nackList; usually nil
}

type videoFrame struct {
	synth.Frame
	timestamp uint32 // of RTP
	size      int
	decoded   time.Time
}

func (s *site) startViewer(room, name string, a *audience) *lksdk.Room {
	callback := lksdk.NewRoomCallback()
	callback.OnReconnecting = func() { a.departures.Add(1) }
	callback.OnParticipantDisconnected = func(*lksdk.RemoteParticipant) { a.departures.Add(1) }
	callback.OnDataPacket = func(packet lksdk.DataPacket, _ lksdk.DataReceiveParams) {
		a.messages.record(packet.ToProto().GetUser().GetPayload())
	}
	callback.OnTrackSubscribed = func(track *webrtc.TrackRemote, _ *lksdk.RemoteTrackPublication, p *lksdk.RemoteParticipant) {
		go a.readTrack(track, p)
	}
	return s.join(room, name, callback, true)
}

// findViewerPort returns the UDP port on which a client receives media.
func findViewerPort(t *testing.T, client *lksdk.Room) int {
	transport := client.LocalParticipant.GetSubscriberPeerConnection().SCTP().Transport().ICETransport()
	var pair *webrtc.ICECandidatePair
	connected := waitFor(func() bool {
		pair, _ = transport.GetSelectedCandidatePair()
		return pair != nil
	})
	if !connected {
		t.Fatal("the viewer has no ICE candidate pair")
	}
	return int(pair.Local.Port)
}

func (a *audience) readTrack(track *webrtc.TrackRemote, p *lksdk.RemoteParticipant) {
	d := &decoder{
		output: &a.frames, partial: map[uint32]*partialFrame{}, deadline: time.Now().Add(firstFrameTimeout),
		requestKeyFrame: func() { p.WritePLI(track.SSRC()) },
	}
	nacks := &nackList{conn: a.nackSender.Load(), ssrc: uint32(track.SSRC())}
	for {
		packet, _, err := track.ReadRTP()
		if err == nil && nacks.conn != nil && track.Kind() == webrtc.RTPCodecTypeVideo {
			nacks.push(packet.SequenceNumber)
		}
		switch {
		case err != nil:
			return
		case len(packet.Payload) == 0: // padding
		case track.Kind() == webrtc.RTPCodecTypeAudio:
			a.audio.record(packet.Payload[1:])
		default:
			d.push(packet)
		}
	}
}

// decoder outputs the frames that a browser could decode. Unlike synth.Receiver, it stops waiting for lost packets as
// soon as a later key frame is complete.
type decoder struct {
	output          *series[videoFrame]
	requestKeyFrame func()

	partial  map[uint32]*partialFrame // by RTP timestamp
	waiting  []videoFrame             // complete, but without their reference
	last     videoFrame
	deadline time.Time // for the next decodable frame
}

type partialFrame struct {
	base     uint16           // sequence number of the packet that arrived first
	payloads map[int16][]byte // by distance from base
	ended    bool
}

func (d *decoder) push(packet *rtp.Packet) {
	frame, complete := d.assembleFrame(packet)
	if complete {
		d.waiting = append(d.waiting, frame)
		d.decodeFrames()
	}
	startsFrame := (&codecs.VP8Packet{}).IsPartitionHead(packet.Payload)
	if startsFrame && isKeyFrame(packet.Payload) { // a browser does not request a key frame while it receives one
		d.extendDeadline()
	}
	if time.Now().After(d.deadline) {
		d.requestKeyFrame()
		d.extendDeadline()
	}
}

func isKeyFrame(firstPayload []byte) bool {
	data, err := (&codecs.VP8Packet{}).Unmarshal(firstPayload)
	return err == nil && len(data) > 0 && data[0]&1 == 0
}

func (d *decoder) extendDeadline() {
	timeout := decodeTimeout
	if d.last.Sent.IsZero() {
		timeout = firstFrameTimeout
	}
	d.deadline = time.Now().Add(timeout)
}

// assembleFrame stores a packet. A frame is complete when its checksum is valid.
func (d *decoder) assembleFrame(packet *rtp.Packet) (_ videoFrame, complete bool) {
	payload, err := (&codecs.VP8Packet{}).Unmarshal(packet.Payload)
	if err != nil {
		return videoFrame{}, false
	}
	f := d.partial[packet.Timestamp]
	if f == nil {
		f = &partialFrame{base: packet.SequenceNumber, payloads: map[int16][]byte{}}
		d.partial[packet.Timestamp] = f
	}
	f.payloads[int16(packet.SequenceNumber-f.base)] = payload
	f.ended = f.ended || packet.Marker
	if !f.ended {
		return videoFrame{}, false
	}
	var data []byte
	for _, i := range slices.Sorted(maps.Keys(f.payloads)) {
		data = append(data, f.payloads[i]...)
	}
	frame, err := synth.ParseFrame(data)
	if err != nil {
		return videoFrame{}, false
	}
	delete(d.partial, packet.Timestamp)
	return videoFrame{Frame: frame, timestamp: packet.Timestamp, size: len(data)}, true
}

func (d *decoder) decodeFrames() {
	for {
		d.waiting = slices.DeleteFunc(d.waiting, d.isOutdated)
		i := slices.IndexFunc(d.waiting, d.isDecodable)
		if i < 0 {
			return
		}
		frame := d.waiting[i]
		frame.decoded = time.Now()
		d.output.add(frame)
		d.last = frame
		d.extendDeadline()
	}
}

func (d *decoder) isOutdated(f videoFrame) bool {
	return !d.last.Sent.IsZero() && int32(f.timestamp-d.last.timestamp) <= 0
}

func (d *decoder) isDecodable(f videoFrame) bool {
	return f.Key || f.Layer == d.last.Layer && f.Number == d.last.Number+1
}
