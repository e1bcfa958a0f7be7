package media

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
)

func TestTimedOutlet(t *testing.T) {
	_, picture := newHops(t)
	in := picture.in.in
	s, err := in.AddStream(bridge.Audio, "", "PCMU")
	if err != nil {
		t.Fatal(err)
	}
	sound := &hop{in: s, buf: append([]byte{0x80}, make([]byte, 171)...)}
	var last TimedPacket
	o, err := newOutlet(in.engine, OutletConfig{Publication: in.feed.pub.id, WriteTimed: func(p *TimedPacket) { last = *p }}, func(*Outlet) {})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	sound.push(t, 160)
	if last.Codec != "PCMU" || last.Rate != 8000 || len(last.Payload) != 160 || !last.Sampled.Equal(last.Arrived) {
		t.Errorf("before a sender report: %+v", last)
	}
	before := time.Now()
	s.SenderReport(5000<<32, binary.BigEndian.Uint32(sound.buf[4:])+160+8000) // a second after the next packet
	after := time.Now()
	sound.push(t, 160)
	if at := last.Sampled.Add(time.Second); at.Before(before) || at.After(after.Add(time.Millisecond)) {
		t.Errorf("sampled %v before the report", before.Sub(last.Sampled))
	}
	if n := testing.AllocsPerRun(100, func() { sound.push(t, 160) }); n != 0 {
		t.Errorf("%v allocations per packet", n)
	}
}

func TestBestOutletFollowsLayers(t *testing.T) {
	_, picture := newHops(t)
	in := picture.in.in
	picture.in.Close()
	o, err := newOutlet(in.engine, OutletConfig{Publication: in.feed.pub.id, Track: bridge.Video, Best: true, WriteTimed: func(*TimedPacket) {}}, func(*Outlet) {})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	offer := Availability{Open: [2]bool{true, true}}
	picture.buf[1] = 0x80 // each packet ends a frame
	for _, rid := range []string{"q", "f"} {
		offer.Layers = append(offer.Layers, forward.Offer{RID: rid})
		in.SetAvailability(offer)
		if picture.in, err = in.AddStream(bridge.Video, rid, "VP8"); err != nil {
			t.Fatal(err)
		}
		picture.push(t, 3000)
		if current, _ := o.down.Current(); current != rid || !slices.Equal(o.addDemand(Demand{}).Layers, []string{rid}) {
			t.Errorf("with %s: sends %q, demands %+v", rid, current, o.addDemand(Demand{}))
		}
	}
	if rids := o.pub.tracks[bridge.Video].Demand(); !slices.Contains(rids, "") {
		t.Errorf("dynacast sees the demand %q", rids)
	}
}
