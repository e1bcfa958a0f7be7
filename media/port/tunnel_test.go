package port

import (
	"bytes"
	"net/netip"
	"testing"
)

// fakeStream counts its flushes. It is full if limit packets are waiting.
type fakeStream struct{ waiting, limit, flushes int }

func (s *fakeStream) Queue([]byte) (bool, error) {
	if s.waiting == s.limit {
		return false, ErrFull
	}
	s.waiting++
	return s.waiting == 1, nil
}

func (s *fakeStream) Flush() { s.waiting, s.flushes = 0, s.flushes+1 }

// tunnelledTarget returns the target of a relay socket whose tunnel has a channel.
func tunnelledTarget(c Channel) *Target {
	to, tunnel := NewTarget(at(1)), &Tunnel{}
	c.Peer = to.to.Addr()
	tunnel.SetChannels([]Channel{c})
	to.tunnel.Store(tunnel)
	return to
}

func TestTunnelSendsOneBatch(t *testing.T) {
	b, media, _ := newBatch(t)
	turn := newFake()
	socket := &TunnelSocket{turn}
	var last *Target
	for i := range uint16(50) {
		last = tunnelledTarget(Channel{Number: 0x4001, Socket: socket, Client: NewTarget(at(100 + i))})
		add(b, 5, 7, last, nil)
		add(b, 5, 7, last, nil)
	}
	b.Flush()
	sent := turn.took()
	if want := []byte{0x40, 1, 0, 5, 7, 7, 7, 7, 7, 0, 0, 0}; turn.calls != 1 || len(sent) != 100 || !bytes.Equal(sent[99].b, want) || sent[99].at != at(149) || sent[99].of != 2 {
		t.Errorf("%d calls sent %v", turn.calls, sent)
	}
	last.from.Store(new(netip.MustParseAddr("192.0.2.77")))
	add(b, 5, 7, last, nil)
	b.Flush()
	if len(turn.took()) != 0 || len(media.took()) != 1 {
		t.Error("a packet from another local address has used the channel")
	}
}

func TestTunnelReportsDroppedFrames(t *testing.T) {
	b, _, _ := newBatch(t)
	turn, stream := newFake(), &fakeStream{limit: 2}
	turn.deny = func(int, []byte) error { return errFull }
	for _, c := range []Channel{{Stream: stream}, {Socket: &TunnelSocket{turn}, Client: NewTarget(at(2))}} {
		var f Flow
		to := tunnelledTarget(c)
		for range 3 {
			b.Add(append(append(b.Reserve(1000), 0x80, 96, 0, 1, 0, 0, 0, 42), make([]byte, 900)...), to, &f)
		}
		b.Flush()
		if ts, ok := f.Dropped(); !ok || ts != 42 {
			t.Errorf("%+v: dropped timestamp %d, %v", c, ts, ok)
		}
	}
	if stream.flushes != 1 {
		t.Errorf("one batch has flushed the stream %d times", stream.flushes)
	}
}
