package livekit

import (
	"fmt"
	"testing"

	"github.com/pion/interceptor"
	"github.com/pion/rtp"
)

// A server assigns an RTX packet to its layer by the repaired RID, and expects the payload of the original.
func TestRetransmissionMatchesItsLayer(t *testing.T) {
	var got string
	w := &streamWriter{ssrc: 1, vp9: &vp9Joiner{}, midID: 1, ridID: 2, repairedID: 3, mid: []byte("0"), rid: []byte("q")}
	w.srtp = interceptor.RTPWriterFunc(func(h *rtp.Header, payload []byte, _ interceptor.Attributes) (int, error) {
		got = fmt.Sprintf("%s,%s,%s,%x", h.GetExtension(1), h.GetExtension(2), h.GetExtension(3), payload)
		return 0, nil
	})
	for _, c := range []struct {
		header        rtp.Header
		payload, want string
	}{
		{rtp.Header{SSRC: 1, SequenceNumber: 1, Timestamp: 1}, "\xfc\x01\x30", "0,q,,f80130"},
		{rtp.Header{SSRC: 1, SequenceNumber: 2, Timestamp: 2}, "\xfc\x02\x34", "0,q,,f80230"},
		{rtp.Header{SSRC: 2, SequenceNumber: 9, Timestamp: 2}, "\x00\x02\xfc\x02\x34", "0,,q,0002f80230"},
		{rtp.Header{SSRC: 2, SequenceNumber: 10, Timestamp: 2}, "", "0,,q,"},
	} {
		err := w.write(&c.header, []byte(c.payload), 0, false)
		if err != nil || got != c.want {
			t.Errorf("packet %d: got %s, %v; want %s", c.header.SequenceNumber, got, err, c.want)
		}
	}
}
