package secure

import (
	"bytes"
	"encoding/binary"
	"sync"
	"testing"

	"dragoman/media/port"
	"dragoman/media/srtp"
)

// numbers is a Receiver that notes sequence numbers.
type numbers struct {
	got      []uint16
	rejected int
}

func (n *numbers) ReceiveRTP(b []byte, _ int64, _ *port.Batch) {
	n.got = append(n.got, binary.BigEndian.Uint16(b[2:]))
}
func (*numbers) ReceiveRTCP([]byte, *port.Batch) {}
func (n *numbers) Rejected(error)                { n.rejected++ }

// The remote end may finish the handshake first. Its packets are queued, up to a limit, until the keys are ready.
func TestMediaBeforeTheKeys(t *testing.T) {
	keys := srtp.Keys{Key: bytes.Repeat([]byte{1}, 16), Salt: bytes.Repeat([]byte{2}, 12)}
	theirs, err := srtp.NewSender(srtp.GCM128, keys)
	if err != nil {
		t.Fatal(err)
	}
	receive, err := srtp.NewReceiver(srtp.GCM128, keys)
	if err != nil {
		t.Fatal(err)
	}
	var n numbers
	l := NewLink(Config{Lock: new(sync.Mutex), Receiver: &n, Now: func() int64 { return 1 }})
	room := make([]byte, 0, 64) // reused for every packet, as in a read loop
	for seq := range uint16(maxEarly + 2) {
		header := append(binary.BigEndian.AppendUint16(append(room, 0x80, 96), seq), 0, 0, 0, 0, 0, 0, 0, 7)
		l.Packet(theirs.Stream(7).Seal(header, []byte("sound")), 1, nil)
	}
	l.Start(theirs, receive)
	if len(n.got) != maxEarly || n.got[0] != 0 || n.got[maxEarly-1] != maxEarly-1 || n.rejected != 2 {
		t.Errorf("got %v, and %d were counted as dropped", n.got, n.rejected)
	}
}
