package livekit

import "testing"

// A peering's traffic is counted once, and the counters never decrease.
func TestAccount(t *testing.T) {
	c := &counts{}
	was := traffic{}
	for _, is := range []traffic{
		{packetsIn: 1, packetsOut: 2, bytesIn: 30, bytesOut: 40, resubscribed: 5},
		{packetsIn: 1, packetsOut: 2, bytesIn: 30, bytesOut: 40, resubscribed: 5}, // nothing new
		{packetsIn: 4, packetsOut: 1, bytesIn: 20, bytesOut: 70, resubscribed: 5}, // some values have decreased
	} {
		c.account(was, is)
		was = is
	}
	c.account(traffic{}, traffic{bytesIn: 100}) // another peering
	s := c.stats()
	if s.PacketsIn != 4 || s.PacketsOut != 2 || s.BytesIn != 130 || s.BytesOut != 70 || s.Resubscribed != 5 {
		t.Errorf("%+v", s)
	}
}
