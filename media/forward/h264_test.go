package forward

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var firstSPS, firstPPS = makeSPS(66, 0, "first"), makePPS(0, 0, "first")

// newBareStream returns a stream whose only sets preceded its first key frame.
func newBareStream(t *testing.T) *h264Publisher {
	e := newH264Publisher(t)
	e.frame(firstSPS, firstPPS, makeIDR(0))
	e.frame(makeIDR(0))
	return e
}

// sendRandomFrame sends a frame that may change or repeat sets, in any of the ways that encoders do.
func sendRandomFrame(e *h264Publisher, r *rand.Rand, isFirst bool) {
	text := func() string { return strings.Repeat(fmt.Sprint(r.IntN(10)), 1+r.IntN(30)) }
	isKey, pps := isFirst || r.IntN(5) == 0, r.UintN(3)
	var units [][]byte
	switch {
	case isFirst || isKey && r.IntN(4) == 0:
		units = [][]byte{makeSPS(66, 0, text()), makeSPS(66, 1, text()), makePPS(0, 0, text()), makePPS(1, 1, text()), makePPS(2, 0, text())}
	case isKey && r.IntN(3) == 0:
		units, pps = [][]byte{e.model.sets.SPS(0), e.model.sets.PPS(0)}, 0
	case r.IntN(4) == 0:
		units = [][]byte{makePPS(pps, pps%2, text())}
	}
	if len(units) > 1 && r.IntN(3) == 0 {
		e.send(false, units...) // with the previous frame's timestamp
		units = nil
	}
	if isKey {
		e.frame(append(units, makeIDR(pps), makeIDR(pps))...)
	} else {
		e.frame(append(units, makeSlice(pps))...)
	}
}

func TestEveryViewerHasTheSetsOfEachSlice(t *testing.T) {
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, e := rand.New(rand.NewPCG(seed, 0)), newH264Publisher(t)
			e.size = []int{0, 12, 1200}[seed%3]
			var viewers []*h264Viewer
			for i := range 30 {
				sendRandomFrame(e, r, i == 0)
				for _, v := range viewers {
					v.Tick(e.now)
				}
				viewers = append(viewers, e.watch(DownConfig{Exact: i%2 == 0}))
			}
			e.frame(makeIDR(0))
			for _, v := range viewers {
				for range 4 {
					v.Tick(e.now)
				}
				if v.decode() == 0 || v.relay().watch(DownConfig{}).decode() == 0 {
					t.Fatal("a viewer got no slice")
				}
			}
		})
	}
}

func TestEveryKindOfStartGetsTheSets(t *testing.T) {
	for name, restart := range map[string]func(e *h264Publisher, v *h264Viewer){
		"unmute":         func(e *h264Publisher, _ *h264Viewer) { e.track.Gate(true, e.now) },
		"replaced layer": func(e *h264Publisher, _ *h264Viewer) { e.track.Gate(true, e.now); e.addLayer("") },
		"removed layer": func(e *h264Publisher, _ *h264Viewer) {
			e.source.Remove("", e.now)
			e.track.Gate(true, e.now)
			e.addLayer("")
		},
		"switched video": func(e *h264Publisher, v *h264Viewer) {
			e.track.Remove(v.Down)
			e.track.Gate(true, e.now)
			e.track.Add(v.Down, e.now)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newBareStream(t)
			v := e.watch(DownConfig{})
			e.track.Gate(false, e.now)
			v.SendBlack(e.now, formatDeclared, H264)
			restart(e, v)
			e.frame(makeIDR(0))
			v.expectSlices(2)
		})
	}
}

func TestLayerSwitchGetsTheSets(t *testing.T) {
	e := newH264Publisher(t)
	e.addLayer("q")
	e.frame(firstSPS, firstPPS, makeIDR(0))
	v := e.watch(DownConfig{})
	v.SetTarget("q", false)
	e.addLayer("h")
	e.frame(makeSPS(66, 0, "high"), makePPS(0, 0, "high"), makeIDR(0))
	v.SetTarget("h", false)
	e.track.Update(e.now)
	for range 2 * ignoredRequests {
		e.frame(recoverySEI, makeSlice(0))
		e.layer.counts.keyRequests++
	}
	v.expectSlices(1)
	e.frame(makeIDR(0))
	v.expectSlices(2)
}

func TestStillGetsTheSetsAndAllSlices(t *testing.T) {
	e := newBareStream(t)
	v := e.watch(DownConfig{})
	v.SetTarget("", true)
	e.track.Update(e.now)
	v.SendBlack(e.now, formatDeclared, H264)
	e.frame(makeIDR(0))
	e.send(true, makeIDR(0))
	e.track.SendStills(v.Down, e.now) // the frame may continue
	e.send(true, makeIDR(0))
	e.frame(makeSlice(0))
	e.track.SendStills(v.Down, e.now)
	v.Tick(e.now + 20*ms)
	v.expectSlices(1 + 3)
}

func TestInsertedPacketsAreRetransmitted(t *testing.T) {
	for _, repair := range []uint32{0, 9} {
		e := newH264Publisher(t)
		e.size = 1400
		e.frame(makeSPS(66, 0, strings.Repeat("x", 3000)), firstPPS, makeIDR(0))
		e.frame(makeIDR(0))
		v := e.watch(DownConfig{Repair: repair})
		v.repairs[formatDeclared] = 99
		e.frame(makeSlice(0))
		v.expectSlices(2)
		originals := slices.Clone(v.packets)
		for i, h := range v.received() {
			n := v.Repeat([]uint16{h.Seq}, e.now+ms, nil)
			again := v.packets[len(v.packets)-1]
			isRTX := bytes.HasSuffix(again, append([]byte{byte(h.Seq >> 8), byte(h.Seq)}, h.Payload...))
			if n != 1 || len(h.Payload) > setPayloadSize || repair == 0 && !bytes.Equal(again, originals[i]) || repair != 0 && !isRTX {
				t.Errorf("packet %d of %d bytes: %d retransmissions, %.40x", i, len(h.Payload), n, again)
			}
		}
	}
}

func TestKeyFrameRequestRepeatsTheSets(t *testing.T) {
	e := newBareStream(t)
	v := e.watch(DownConfig{})
	v.packets = nil
	e.frame(makeIDR(0))
	v.expectIntact(e.sent[len(e.sent)-1:])
	v.packets = nil
	v.WantKey(e.now)
	e.frame(makeIDR(0))
	v.expectSlices(1)
}

func TestLateSetsAreStored(t *testing.T) {
	e := newH264Publisher(t)
	e.size, e.isLost = 6, func(rtp) bool { return true }
	e.frame(firstSPS, firstPPS, makeIDR(0))
	e.frame(makePPS(0, 0, "second"), makeSlice(0))
	for _, p := range slices.Backward(e.sent) {
		e.push(p)
	}
	e.isLost = nil
	e.frame(makeIDR(0))
	e.watch(DownConfig{}).expectSlices(1)
}

// The IDs change as those of OpenH264 do. A late packet must not make the node insert outdated sets.
func TestRepeatedSetsAreForwardedUnchanged(t *testing.T) {
	for lost := 3; lost < 24; lost++ {
		e := newH264Publisher(t)
		v := e.watch(DownConfig{})
		e.isLost = func(p rtp) bool { return len(e.sent) == lost+1 }
		for i := range uint(6) {
			e.frame(makeSPS(66, i%2, fmt.Sprint(i)), makePPS(i%2, i%2, fmt.Sprint(i)), makeIDR(i%2))
			e.frame(makeSlice(i % 2))
			if lost/4 == int(i) {
				e.push(e.sent[lost])
			}
			v.WantKey(e.now)
		}
		v.expectIntact(e.sent)
		e.watch(DownConfig{}).expectIntact(e.sent[20:])
	}
}

func TestEncryptedH264IsUnchanged(t *testing.T) {
	e := newH264Publisher(t)
	e.track.SetEncrypted()
	e.frame(firstSPS, firstPPS, makeIDR(0))
	e.frame(makeIDR(0))
	e.watch(DownConfig{}).expectIntact(e.sent[3:])
}

func TestUnusualFramingIsForwardedIntact(t *testing.T) {
	key := func(e *h264Publisher) { e.frame(firstSPS, firstPPS, makeIDR(0)) }
	for name, sendGroup := range map[string]func(e *h264Publisher){
		"B-frames": func(e *h264Publisher) {
			key(e)
			for _, step := range []int32{2, -3, 0} {
				e.ts += uint32(step * 9000)
				e.frame(makeSlice(0))
			}
			e.ts += 9000
		},
		"a marker on each slice": func(e *h264Publisher) {
			key(e)
			e.send(true, makeIDR(0))
			e.frame(makeSlice(0))
			e.send(true, makeSlice(0))
		},
		"sets with the previous timestamp": func(e *h264Publisher) {
			e.send(false, firstSPS, firstPPS)
			e.frame(makeIDR(0))
			e.frame(makeSlice(0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newH264Publisher(t)
			sendGroup(e)
			e.source.Forget()
			client, relay, paced := e.watch(DownConfig{}), e.watch(DownConfig{Exact: true, Recordable: true}), e.watch(DownConfig{})
			sendGroup(e)
			paced.PaceSlides(1_000_000)
			from := len(e.sent)
			for _, v := range []*h264Viewer{client, relay, paced} {
				v.packets = nil
			}
			sendGroup(e)
			paced.Tick(e.now)
			client.expectIntact(e.sent[from:])
			relay.expectIntact(e.sent[from:])
			if keys := client.Stats().KeyFrames; keys != 2 {
				t.Errorf("%d key frames, want 2", keys)
			}
			expectSameOrder(t, paced.received(), e.sent[from:])
		})
	}
}

// expectSameOrder compares the order of the timestamps of the last slices.
func expectSameOrder(t *testing.T, got []Header, want []rtp) {
	t.Helper()
	got = slices.DeleteFunc(got, func(h Header) bool { return !hasSlice(h.Payload) })
	want = slices.DeleteFunc(slices.Clone(want), func(p rtp) bool { return !hasSlice(p.payload) })
	if len(got) != len(want) {
		t.Fatalf("%d slices, want %d", len(got), len(want))
	}
	sign := func(step uint32) int32 { return min(max(int32(step), -1), 1) }
	for i := 1; i < len(got); i++ {
		if sign(got[i].TS-got[i-1].TS) != sign(want[i].ts-want[i-1].ts) {
			t.Errorf("slice %d is %d ticks after the previous one", i, int32(got[i].TS-got[i-1].TS))
		}
	}
}

func TestSlicesWithMarkersCountAsOneFrame(t *testing.T) {
	var counted throughput
	for i := range uint32(8) {
		counted.add(&Header{Marker: true, TS: i / 4, Payload: makeSlice(0)})
	}
	if counted.frames != 2 {
		t.Errorf("%d frames, want 2", counted.frames)
	}
}

func TestH264DoesNotAllocate(t *testing.T) {
	e := newH264Publisher(t)
	d := e.watch(DownConfig{})
	d.writer = discard{}
	e.frame(firstSPS, firstPPS, makeIDR(0))
	e.frame(makeIDR(0))
	e.frame(recoverySEI, makeSlice(0))
	e.size = 6
	e.frame(firstSPS, firstPPS, makeIDR(0))
	var h Header
	sendAll := func() {
		e.ts += 90000
		for _, p := range e.sent {
			e.seq++
			h = Header{Seq: e.seq, TS: e.ts + p.ts, Marker: p.marker, Payload: p.payload}
			e.layer.Push(&h, Arrival{At: e.now})
		}
	}
	for range ringVideo {
		sendAll()
	}
	if n := testing.AllocsPerRun(100, sendAll); n != 0 || d.Stats().Packets < uint64(ringVideo*len(e.sent)) {
		t.Errorf("%v allocations, %+v", n, d.Stats())
	}
}
