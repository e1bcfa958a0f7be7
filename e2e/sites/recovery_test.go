//go:build long && !race && linux

package sites

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"
)

// After a dropout, a LiveKit server forwards all retransmitted packets in one late burst. This file lets a viewer recover them
// as a browser does; the SDK has no options for that.

// A browser sends up to 100 NACKs for a packet.
const (
	nackInterval = 100 * time.Millisecond
	nackLifetime = 2 * time.Second
)

// nackList requests a video's missing packets again. The SDK gives up after about 0.2 s, and its SRTP replay window
// rejects a late packet that is more than 64 behind.
type nackList struct {
	conn *webrtc.PeerConnection
	ssrc uint32

	missing map[uint16]time.Time // since when; nil before the first packet
	highest uint16
	sent    time.Time
}

func (l *nackList) push(seq uint16) {
	now := time.Now()
	if l.missing == nil {
		l.missing, l.highest = map[uint16]time.Time{}, seq
	}
	for int16(seq-l.highest) > 0 {
		l.highest++
		l.missing[l.highest] = now
	}
	delete(l.missing, seq)
	if now.Sub(l.sent) < nackInterval {
		return
	}
	l.sent = now
	maps.DeleteFunc(l.missing, func(_ uint16, since time.Time) bool { return now.Sub(since) > nackLifetime })
	if len(l.missing) > 0 {
		pairs := rtcp.NackPairsFromSequenceNumbers(slices.Sorted(maps.Keys(l.missing)))
		l.conn.WriteRTCP([]rtcp.Packet{&rtcp.TransportLayerNack{MediaSSRC: l.ssrc, Nacks: pairs}})
	}
}

// enlargeReceiveBuffer gives a socket the 1 MiB that a browser requests. Linux's default holds about 90 packets, and a LiveKit
// server retransmits a packet only three times.
func enlargeReceiveBuffer(t *testing.T, port int) {
	files, err := os.ReadDir("/proc/self/fd")
	check(t, err)
	found := false
	for _, file := range files {
		fd, _ := strconv.Atoi(file.Name())
		name, _ := syscall.Getsockname(fd) // nil for other files
		if address, ok := name.(*syscall.SockaddrInet4); ok && address.Port == port {
			found = true
			check(t, syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUFFORCE, 1<<20/2)) // Linux doubles it
		}
	}
	if !found {
		t.Fatalf("no socket has the port %d", port)
	}
}
