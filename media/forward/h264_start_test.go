package forward

import (
	"bytes"
	"testing"
)

// refresh sends seconds of a stream with intra refresh.
func (e *h264Publisher) refresh(seconds int) {
	for range seconds {
		e.frame(recoverySEI, makeSlice(0))
		for range 9 {
			e.frame(makeSlice(0))
		}
	}
}

func newRefreshStream(t *testing.T) *h264Publisher {
	e := newH264Publisher(t)
	e.frame(firstSPS, firstPPS, makeIDR(0))
	e.refresh(3)
	return e
}

func TestProgramStartsAtARecoveryPoint(t *testing.T) {
	e := newRefreshStream(t)
	cached := e.watch(DownConfig{Exact: true})
	cached.expectSlices(10)
	if e.up.keys[""] != 1 {
		t.Errorf("%d key frame requests, want 1", e.up.keys[""])
	}
	remote := cached.relay().watch(DownConfig{Exact: true})
	remote.expectSlices(10)
	if !bytes.Contains(bytes.Join(remote.packets, nil), recoverySEI) {
		t.Error("the other node has omitted the recovery point")
	}

	e.track.Gate(false, e.now)
	e.track.Gate(true, e.now)
	waiting := e.watch(DownConfig{Recordable: true})
	waiting.expectSlices(0)
	e.refresh(20)
	waiting.expectSlices(200)
	if requests := e.up.keys[""]; requests > ignoredRequests+2 {
		t.Errorf("%d key frame requests", requests)
	}
}

func TestClientPrefersAnIDRFrame(t *testing.T) {
	e := newRefreshStream(t)
	for range 5 {
		before := e.up.keys[""]
		v := e.watch(DownConfig{})
		for range 7 { // the first request is lost
			e.frame(recoverySEI, makeSlice(0))
		}
		v.expectSlices(0)
		if requests := e.up.keys[""] - before; requests != 2 {
			t.Fatalf("%d key frame requests, want 2", requests)
		}
		e.frame(makeIDR(0))
		v.expectSlices(1)
		e.refresh(1)
		e.watch(DownConfig{}).expectSlices(11) // from the cached IDR frame
		e.refresh(2)
	}
}

func TestClientStartsAtARecoveryPointIfRequestsAreIgnored(t *testing.T) {
	e := newRefreshStream(t)
	v := e.watch(DownConfig{})
	e.refresh(3)
	v.expectSlices(20)
	e.watch(DownConfig{}).expectSlices(10)
	before := e.up.keys[""]
	v.WantKey(e.now + keyBackoffReset)
	if e.up.keys[""] != before+1 {
		t.Error("the client's key frame request was not forwarded")
	}
}

func TestSPSDecidesWhoGetsTheStream(t *testing.T) {
	e := newH264Publisher(t)
	declared := e.watch(DownConfig{})
	constrained, both := e.watch(DownConfig{}, formatConstrained), e.watch(DownConfig{}, formatConstrained, formatMain)
	expect := func(v *h264Viewer, slices int, pt uint8, mismatch bool) {
		t.Helper()
		v.expectSlices(slices)
		if all := v.received(); all[len(all)-1].PT != pt || v.Mismatch() != mismatch || v.CanDecode(e.track) == mismatch {
			t.Fatalf("payload type %d, mismatch %t", all[len(all)-1].PT, v.Mismatch())
		}
	}
	e.frame([]byte{9, 0xf0}, firstSPS, firstPPS, makeIDR(0))
	expect(constrained, 1, formatConstrained, false)
	expect(both, 1, formatConstrained, false)
	declared.relay().watch(DownConfig{}, formatConstrained).expectSlices(1)

	e.frame(makeSPS(77, 0, "main"), firstPPS, makeIDR(0))
	e.frame(makeIDR(0))
	expect(constrained, 1, formatConstrained, true)
	expect(both, 3, formatMain, false)

	e.frame(makeSPS(110, 0, "unknown"), firstPPS, makeIDR(0))
	expect(both, 3, formatMain, true)

	e.frame(firstSPS, firstPPS, makeIDR(0))
	expect(constrained, 2, formatConstrained, false)
	expect(declared, 5, formatDeclared, false)
}
