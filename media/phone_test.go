//go:build !race || long

package media_test

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/zaf/g711"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/sdp"
)

func plainOptions() bridge.PeerOptions {
	return bridge.PeerOptions{Plain: &bridge.PlainOptions{
		Address: netip.MustParseAddr("127.0.0.1"), Networks: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
	}}
}

// phone is a PCMA telephone with its plain peer.
type phone struct {
	*side
	id     bridge.PublicationID
	conn   *net.UDPConn
	server netip.AddrPort

	sendMu sync.Mutex
	header rtp.Header
}

// dial negotiates a call. The phone sends nothing yet.
func dial(t testing.TB, e *media.Engine, o bridge.PeerOptions) *phone {
	t.Helper()
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	p := &phone{side: newSide(t, e, bridge.NewParticipantID(), o), id: bridge.NewPublicationID(), conn: conn}
	p.header = rtp.Header{Version: 2, SSRC: 1}
	must(t, p.Receive(p.id, bridge.Camera))
	lines, err := sdp.ParsePlain(p.invite("sendrecv"))
	must(t, err)
	p.server = netip.AddrPortFrom(lines[0].Addr, uint16(lines[0].Port))
	return p
}

func (p *phone) invite(direction string) string {
	p.t.Helper()
	answer, err := p.Answer(p.t.Context(), bridge.SDP(fmt.Sprintf("v=0\no=- 1 1 IN IP4 127.0.0.1\nc=IN IP4 127.0.0.1\n"+
		"m=audio %d RTP/AVP 8 101\na=rtpmap:101 telephone-event/8000\na=%s\n", p.conn.LocalAddr().(*net.UDPAddr).Port, direction)))
	must(p.t, err)
	return string(answer)
}

// send sends a packet. Audio advances the timestamp.
func (p *phone) send(pt uint8, payload []byte) {
	p.sendMu.Lock()
	defer p.sendMu.Unlock()
	p.header.PayloadType = pt
	b, _ := (&rtp.Packet{Header: p.header, Payload: payload}).Marshal()
	_, _ = p.conn.WriteToUDPAddrPort(b, p.server)
	if p.header.SequenceNumber++; pt == 8 {
		p.header.Timestamp += uint32(len(payload))
	}
}

// pcmaTone returns 20 ms of a tone. Frames join seamlessly if hz is a multiple of 50.
func pcmaTone(hz, amplitude float64) (frame []byte) {
	for i := range 160 {
		frame = append(frame, g711.EncodeAlawFrame(int16(amplitude*math.MaxInt16*math.Sin(2*math.Pi*hz*float64(i)/8000))))
	}
	return frame
}

// speak sends a tone until the test ends.
func (p *phone) speak(hz float64) {
	frame, ticker := pcmaTone(hz, 0.2), time.NewTicker(20*time.Millisecond)
	var wg sync.WaitGroup
	p.t.Cleanup(wg.Wait)
	wg.Go(func() {
		defer ticker.Stop()
		for ; p.t.Context().Err() == nil; <-ticker.C {
			p.send(8, frame)
		}
	})
}

// amplitudeOf measures a frequency in a PCMA packet.
func amplitudeOf(packet []byte, hz float64) float64 {
	var re, im float64
	for i, b := range packet[12:] {
		v := float64(g711.DecodeAlawFrame(b)) / math.MaxInt16
		sin, cos := math.Sincos(2 * math.Pi * hz * float64(i) / 8000)
		re, im = re+v*cos, im+v*sin
	}
	return 2 * math.Hypot(re, im) / float64(len(packet)-12)
}

// awaitTones waits for consecutive packets that have the tones that are mapped to true and lack the others.
func (p *phone) awaitTones(ctx context.Context, tones map[float64]bool) {
	p.t.Helper()
	deadline, _ := ctx.Deadline()
	must(p.t, p.conn.SetReadDeadline(deadline))
	buf := make([]byte, 1500)
	for matches := 0; matches < 3; {
		n, err := p.conn.Read(buf)
		if err != nil {
			p.t.Fatalf("the phone does not hear %v: %v", tones, err)
		}
		matches++
		for hz, want := range tones {
			if a := amplitudeOf(buf[:n], hz); want && a < 0.1 || !want && a > 0.02 {
				matches = 0
			}
		}
	}
}
