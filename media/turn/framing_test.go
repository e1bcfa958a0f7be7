package turn_test

import (
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/media/turn"
)

// TestTruncatedTCPFrame sends the start of a frame whose length overflows 16 bits together with
// its header. A framer that computes a size of zero from it loops without reading the socket
// again, so it never sees the end of the stream and never closes the connection.
func TestTruncatedTCPFrame(t *testing.T) {
	media := netip.MustParseAddrPort("127.0.0.1:7") // nothing is relayed
	s := start(t, turn.Config{TCP: any, Media: map[netip.AddrPort]netip.AddrPort{media: media}})
	_, addr, _ := s.Addrs()
	for name, frame := range map[string]string{
		"ChannelData":        "4000fffc0000000000000000",
		"padded ChannelData": "4000fff90000000000000000",
		"STUN":               "0001ffec2112a442000000000000000000000000",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, err := hex.DecodeString(frame)
			must(t, err)
			conn, err := net.DialTCP("tcp", nil, addr.(*net.TCPAddr))
			must(t, err)
			defer conn.Close()
			_, err = conn.Write(data)
			must(t, err)
			must(t, conn.CloseWrite())
			must(t, conn.SetReadDeadline(time.Now().Add(testkit.Timeout)))
			if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatal("the server did not close the connection")
			}
		})
	}
}
