package forward

import (
	"bytes"
	"encoding/base64"
	"testing"
)

var secondSPS = makeSPS(66, 0, "second")

// changeSPS sends a key frame with another SPS and the next frame. It withholds the packet with the SPS.
func (e *h264Publisher) changeSPS() (withheld rtp) {
	at := len(e.sent)
	e.isLost = func(rtp) bool { return len(e.sent) == at+1 }
	e.frame(secondSPS, firstPPS, makeIDR(0))
	e.frame(makeSlice(0))
	return e.sent[at]
}

func (v *h264Viewer) hasReceived(nal []byte) bool {
	return bytes.Contains(bytes.Join(v.packets, nil), nal)
}

// A relay ends a layer that has no viewers, and the resolution may change until it starts again.
func TestRepeatedSetsEndWithTheirLayer(t *testing.T) {
	e := newH264Publisher(t)
	e.frame(firstSPS, firstPPS, makeIDR(0))
	e.source.Remove("", e.now)
	e.addLayer("")
	v := e.watch(DownConfig{})
	e.changeSPS()
	if len(v.packets) == 0 || v.hasReceived(firstSPS) {
		t.Errorf("received %x", v.packets)
	}
}

func TestLateChangeOfTheSetsRequestsAKeyFrame(t *testing.T) {
	for _, isChanged := range []bool{true, false} {
		e := newH264Publisher(t)
		e.size = 1200
		e.frame(map[bool][]byte{true: firstSPS, false: secondSPS}[isChanged], firstPPS, makeIDR(0))
		e.source.Forget()
		e.watch(DownConfig{})
		at := len(e.sent)
		e.now, e.ts = e.now+keyGap, e.ts+9000
		e.isLost = func(rtp) bool { return len(e.sent) == at+1 }
		e.send(false, secondSPS, firstPPS)
		e.send(true, makeIDR(0)) // the viewer starts here, with the stored sets
		before := e.up.keys[""]
		e.push(e.sent[at])
		e.frame(makeSlice(0))
		if isRequested := e.up.keys[""] > before; isRequested != isChanged {
			t.Errorf("changed: %t, key frame requested: %t", isChanged, isRequested)
		}
	}
}

func TestLateChangeReplacesInsertedSets(t *testing.T) {
	e := newBareStream(t)
	early := e.watch(DownConfig{})
	early.WantKey(e.now)
	e.push(e.changeSPS())
	e.watch(DownConfig{}).expectSlices(2)
	early.packets = nil
	e.frame(makeIDR(0))
	early.expectSlices(1)
}

func TestRenegotiatedSetsReachCurrentViewers(t *testing.T) {
	e := newBareStream(t)
	v := e.watch(DownConfig{})
	e.model.read(secondSPS)
	e.layer.DeclareH264(H264Spec{Sprop: base64.StdEncoding.EncodeToString(secondSPS)})
	e.frame(makeIDR(0))
	v.expectSlices(2)
}

// A receiver cannot NACK its first packet, and need not request key frames.
func TestLostSetsAreInsertedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		stream func(*testing.T) *h264Publisher
		start  [][]byte
	}{
		"IDR frames":    {newBareStream, [][]byte{makeIDR(0)}},
		"intra refresh": {newRefreshStream, [][]byte{recoverySEI, makeSlice(0)}},
	} {
		t.Run(name, func(t *testing.T) {
			e := c.stream(t)
			v := e.watch(DownConfig{Exact: true})
			v.packets = nil
			for range setsGap/(100*ms) + 20 {
				e.frame(c.start...)
			}
			if n := bytes.Count(bytes.Join(v.packets, nil), firstSPS); n != 1 {
				t.Errorf("the sets were inserted %d times, want 1", n)
			}
		})
	}
}
