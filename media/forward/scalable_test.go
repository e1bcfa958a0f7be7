package forward

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"unsafe"
)

// scalable is one stream with one subscription.
type scalable struct{ *watching }

func newScalable(t *testing.T, c Codec) scalable {
	w := &watching{T: t, up: newSink(), track: NewTrack(), now: ms}
	s := NewSource(w.up, &Clock{})
	w.layer = s.Add(Spec{Codec: c, Format: 4, Rate: 90000})
	w.track.Feed(s, w.now)
	w.down = subscribed(w.track, &w.out, w.now)
	return scalable{w}
}

func (s scalable) in(seq uint16, ts uint32, marker bool, payload string) {
	s.layer.Push(rtp{seq: seq, ts: ts, marker: marker, payload: unhex(s, payload)}.header(s), Arrival{At: s.now})
}

// expect compares the sent packets, as sequence number, payload and "M" for the marker.
func (s scalable) expect(want ...string) {
	s.Helper()
	var got []string
	for _, b := range s.out.packets {
		var h Header
		if err := h.Parse(b); err != nil {
			s.Fatal(err)
		}
		seq := h.Seq - binary.BigEndian.Uint16(s.out.packets[0][2:])
		got = append(got, fmt.Sprintf("%d %x%s", seq, h.Payload, map[bool]string{true: " M"}[h.Marker]))
	}
	if !slices.Equal(got, want) {
		s.Errorf("sent %q\nwant %q", got, want)
	}
}

func TestRingEntryIsOneCacheLine(t *testing.T) {
	if size := unsafe.Sizeof(packet{}); size > 64 {
		t.Errorf("%d bytes", size)
	}
}

func TestVP9Layers(t *testing.T) {
	s := newScalable(t, VP9)
	s.in(0, 0, false, "bc 8001 10 aa")
	s.down.SetLimit(Limit{Spatial: 1, Temporal: 1}, s.now) // from the next picture on
	s.in(1, 0, true, "bc 8001 13 aa")
	s.in(2, 1, false, "fc 8002 30 02")
	s.in(3, 1, true, "fc 8002 32 02")
	s.in(4, 2, false, "fc 8003 10 04")
	s.in(5, 2, true, "fc 8003 12 04")
	s.now += 1000 * ms
	asked := s.up.keys[""]
	s.down.SetLimit(Limit{Spatial: 1}, s.now)
	s.in(6, 3, false, "fc 8004 30 02") // before the switching point
	s.in(7, 4, false, "fc 8005 10 04")
	s.in(8, 5, false, "fc 8006 30 02")
	if s.up.keys[""] != asked {
		t.Error("a temporal layer caused a key frame request")
	}
	if s.down.SetLimit(Limit{}, s.now); s.up.keys[""] != asked+1 {
		t.Error("a spatial layer caused no key frame request")
	}
	s.in(9, 5, true, "fc 8006 32 02")
	s.in(10, 6, false, "bc 8007 10 aa")
	s.in(11, 6, true, "bc 8007 13 aa")
	s.expect("0 bc800110aa", "1 bc800113aa M", "2 fc80031004 M", "3 fc80051004 M", "4 fc80063002 M", "5 bc800710aa", "6 bc800713aa M")
}

func TestVP9CountersContinueAcrossSimulcastLayers(t *testing.T) {
	s := newScalable(t, VP9)
	s.in(0, 0, true, "ac 8100 00 07 aa")
	s.layer = s.track.Source().Add(Spec{RID: "f", Codec: VP9, Format: 4, Rate: 90000})
	s.in(0, 0, true, "ac 05 00 63 bb")
	s.expect("0 ac81000007aa M", "1 ac81010008bb M")
}

// av1Key is the start of Chromium's key frame with two spatial layers.
const av1Key = "68120800330309808440c22021989fece00d00403400129f"

func TestAV1SpatialLayersAreJoined(t *testing.T) {
	s := newScalable(t, AV1)
	s.in(0, 0, false, av1Key)
	s.in(1, 0, false, "90 ab")
	s.in(2, 0, true, "10 3408ba")
	s.in(3, 1, true, "10 3408ca")                           // without the lower layer
	s.in(4, 2, false, "28 0c080000000cc5036936be4010 30aa") // a new sequence without layers
	s.in(5, 2, true, "10 30ab")
	s.expect("0 "+av1Key, "1 d0ab", "2 a0003408ba M", "3 103408ca M", "4 280c080000000cc5036936be401030aa", "5 1030ab M")
}

// A fragment has the layer of its OBU's first packet. If that is lost, the fragment waits for the client's NACK.
func TestAV1Layers(t *testing.T) {
	s := newScalable(t, AV1)
	s.down.SetLimit(Limit{Spatial: 1}, s.now)
	s.in(0, 0, false, av1Key)
	s.in(1, 0, false, "90 ab")
	s.in(2, 0, false, "50 3408ba")
	s.in(3, 0, true, "90 bb")
	s.in(5, 1, false, "90 cd")
	s.in(7, 1, true, "90 dd")
	first := binary.BigEndian.Uint16(s.out.packets[0][2:])
	s.down.Repeat([]uint16{first + 3}, s.now, nil)
	s.in(4, 1, false, "50 3400cc")
	s.in(6, 1, false, "50 3408dc")
	s.down.Repeat([]uint16{first + 3, first + 5}, s.now, nil)
	s.expect("0 "+av1Key, "1 90ab M", "2 503400cc", "4 ", "3 90cd M", "5 ")
}

func TestVP8LayersResumeAtSyncFrames(t *testing.T) {
	s := newScalable(t, VP8)
	s.down.SetLimit(Limit{Temporal: 1}, s.now)
	s.in(0, 0, true, "90a0 8000 00 1000009d012a80026801")
	s.in(1, 1, true, "90a0 8001 a0 11")
	s.now += 1000 * ms
	asked := s.up.keys[""]
	s.down.SetLimit(Limit{Temporal: 2}, s.now)
	for i, layer := range []string{"40", "a0", "60", "a0", "40"} {
		s.in(uint16(2+i), uint32(2+i), true, fmt.Sprintf("90a0 800%d %s 11", 2+i, layer))
	}
	s.expect("0 90a08000001000009d012a80026801 M", "1 90a080016011 M", "2 90a080024011 M")
	if s.up.keys[""] != asked {
		t.Error("a key frame was requested")
	}
}

// A subscription must not start between the parameter sets and the slices of a key frame.
func TestH264StartsAtTheParameterSets(t *testing.T) {
	s := newScalable(t, H264)
	s.track.Gate(false, s.now)
	s.in(0, 0, false, "6742")
	s.track.closed.Store(false)
	s.down.wanted = s.layer
	s.track.relist()
	s.in(1, 0, true, "6588")
	s.in(2, 1, false, "6742")
	s.in(3, 1, true, "6588")
	s.expect("0 6742", "1 6588 M")
}

func TestSpatialLayersAreChoices(t *testing.T) {
	s := newScalable(t, VP9)
	s.in(0, 0, true, "bc 8001 10 aa")
	s.track.Tick(s.now)
	for i, layer := range []string{"10", "30", "50", "12", "14"} {
		s.in(uint16(1+i), 1, false, "fc 8002"+layer+"02") // 40 bits
	}
	s.track.Tick(s.now + 1000*ms)
	want := []Choice{{Bitrate: 120, Base: 40, Middle: 80, Spatial: 1, Last: ms}, {Bitrate: 160, Spatial: 2, Last: ms}, {Bitrate: 200, Spatial: 3, Last: ms}}
	if got := s.track.Choices(nil, ms); !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
	s.track.Source().Offer([]Offer{{Bitrate: 200}}) // as from another node
	if got := s.track.Choices(nil, ms); !slices.Equal(got, want) {
		t.Errorf("relayed: %+v", got)
	}
	s.in(6, 2, false, "fc 8003 10 02")
	s.in(7, 2, true, "fc 8003 12 02")
	if s.track.Tick(s.now + 2000*ms); len(s.track.Choices(nil, ms)) != 2 {
		t.Error("a spatial layer that has stopped is still a choice")
	}
}

func TestJoinedAV1LayersAreNotDropped(t *testing.T) {
	s := newScalable(t, AV1)
	s.down.SetLimit(Limit{Spatial: 1}, s.now)
	s.in(0, 0, false, av1Key)
	s.in(1, 0, false, "d0 ab")
	s.in(2, 0, true, "a0 00 3408ba")
	s.expect("0 "+av1Key, "1 d0ab", "2 a0003408ba M")
}
