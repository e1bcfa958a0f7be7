package plain

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// keypad presses keys on a negotiated Conn, a second apart.
type keypad struct {
	*Conn
	recorder
	now time.Time
	seq uint16
}

func (k *keypad) sendEvent(pt, code, flags byte, duration time.Duration, after time.Duration) {
	k.seq++
	ticks := duration / eventTick
	b := packet(pt, k.seq, uint32(k.now.Unix())*8000, 1, code, flags, byte(ticks>>8), byte(ticks))
	k.receivePacket(b, trunkRTP, k.now.Add(after))
}

func (k *keypad) pressEvent(pt, code byte) {
	k.now = k.now.Add(time.Second)
	k.sendEvent(pt, code, 0, 20*time.Millisecond, 0)
	k.sendEvent(pt, code, endBit, 100*time.Millisecond, 80*time.Millisecond)
}

func (k *keypad) pressTone(key byte) {
	k.now = k.now.Add(time.Second)
	k.ReceiveTone(key, k.now)
}

func newKeypad(t *testing.T, media string) *keypad {
	c, _, _ := socketless(t, media)
	k := &keypad{Conn: c, now: epoch}
	c.handler = &k.recorder
	return k
}

const (
	onlyTones = "m=audio 4000 RTP/AVP 8\n"
	events96  = "m=audio 4000 RTP/AVP 8 96\na=rtpmap:96 telephone-event/8000\n"
	events101 = "m=audio 4000 RTP/AVP 8 101\na=rtpmap:101 telephone-event/8000\n"
)

func TestKeysFollowTheNegotiation(t *testing.T) {
	for _, c := range []struct {
		name, media string
		pt          byte // of the events afterwards; 0: none
		want        string
	}{
		{"a refresh", events96, 96, "13"},
		{"no events", onlyTones, 0, "124"},
		{"another payload type", events101, 101, "123"},
		{"another address", events96 + "c=IN IP4 10.0.0.1\n", 96, "123"},
	} {
		for _, localOffer := range []bool{false, true} {
			k, n := newKeypad(t, events96), newNegotiator(bridge.AllowSRTP)
			answer(t, n, events96)
			k.pressEvent(96, 1)
			var a *Agreement
			if localOffer {
				var err error
				n.Offer()
				a, err = n.Accept(head + c.media)
				check(t, err)
			} else {
				_, a = answer(t, n, c.media)
			}
			check(t, k.Apply(a))
			k.sendEvent(96, 1, endBit, 100*time.Millisecond, 100*time.Millisecond) // in flight
			k.ReceiveTone('1', k.now.Add(120*time.Millisecond))                    // of the same press
			k.pressTone('2')
			if c.pt != 0 {
				k.pressEvent(c.pt, 3)
			}
			k.pressTone('4')
			if k.recorder.keys != c.want {
				t.Errorf("%s, local offer %t: keys %q, want %q", c.name, localOffer, k.recorder.keys, c.want)
			}
		}
	}
}

func TestEventAtTheEndOfItsTone(t *testing.T) {
	k := newKeypad(t, events96)
	for range 2 {
		k.pressTone('5')
		k.sendEvent(96, 5, endBit, 500*time.Millisecond, 500*time.Millisecond)
	}
	if k.recorder.keys != "55" {
		t.Errorf("keys %q", k.recorder.keys)
	}
}
