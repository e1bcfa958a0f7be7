package sip_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects/sip/siptest"
)

func TestINFOForms(t *testing.T) {
	const relay = "application/dtmf-relay"
	for _, c := range []struct {
		kind, body string
		status     int
		raises     bool
	}{
		{relay, "Signal=2\r\nDuration=160\r\n", 200, true},
		{relay, "d=2", 200, true},
		{relay, "Duration=160\rSIGNAL = 2\r", 200, true},
		{relay, "Signal=02;Duration=160", 200, true},
		{relay, "Signal=2 Duration=160", 200, true},
		{relay, "Signal=2\r\nd=160\r\n", 200, true},
		{"Application/DTMF", "2\x00", 200, true},
		{"application/vnd.nortelnetworks.digits", "p=Digit-Collection\r\ny=Digits\r\nd=2\r\n", 200, true},
		{relay, "Signal=12", 200, false},
		{relay, "Signal=16", 200, false},
		{relay, "Signal=!", 200, false},
		{relay, "Signal=22", 400, false},
		{relay, "Signal=\r\nDuration=2", 400, false},
		{relay, "Duration=2", 400, false},
		{"text/plain", "Signal=2", 415, false},
	} {
		inWorld(t, nil, func(w *world) {
			p := w.join()
			time.Sleep(10 * time.Second) // virtual time; the PIN ends with the same key
			res := p.Try("INFO", c.body, "Content-Type: "+c.kind)
			if raised := !w.caller().Hand.IsZero(); res.StatusCode != c.status || raised != c.raises {
				w.Errorf("%s %q: status %d, hand raised: %t", c.kind, c.body, res.StatusCode, raised)
			}
		})
	}
}

// The same key by the other method is a new press after a negotiation, unless the negotiation has interrupted the press.
func TestKeyAfterAChangeToINFO(t *testing.T) {
	for pause, wantRaised := range map[time.Duration]bool{2 * time.Second: false, 100 * time.Millisecond: true} {
		inWorld(t, nil, func(w *world) {
			p := w.join()
			w.press("2")
			time.Sleep(pause) // virtual time
			p.Do(200, "INVITE", siptest.Offer("sendrecv"))
			p.Press("2")
			synctest.Wait()
			if raised := !w.caller().Hand.IsZero(); raised != wantRaised {
				w.Errorf("after %v: hand raised: %t", pause, raised)
			}
		})
	}
}
