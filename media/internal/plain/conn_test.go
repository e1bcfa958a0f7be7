package plain

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
	"dragoman/media/forward"
	"dragoman/media/mix"
	"dragoman/media/srtp"
)

// recorder is a Handler.
type recorder struct {
	audio, connected, rejected int
	keys                       string
	refused                    []netip.Addr
}

func (r *recorder) HandleAudio(mix.Packet, uint32, time.Time) { r.audio++ }
func (r *recorder) HandleKey(key byte)                        { r.keys += string(rune(key)) }
func (r *recorder) HandleConnected()                          { r.connected++ }
func (r *recorder) HandleRefused(a netip.Addr)                { r.refused = append(r.refused, a) }
func (r *recorder) HandleRejected(error)                      { r.rejected++ }

func packet(pt uint8, seq uint16, ts, ssrc uint32, payload ...byte) []byte {
	b := binary.BigEndian.AppendUint16([]byte{0x80, pt}, seq)
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, ts), ssrc), payload...)
}

// socketless returns a negotiated Conn that has no socket, and a function that renegotiates it.
func socketless(t *testing.T, media string) (*Conn, *recorder, func(media string)) {
	t.Helper()
	r, n := &recorder{}, newNegotiator(bridge.AllowSRTP)
	c := &Conn{handler: r, options: bridge.PlainOptions{Address: n.Options.Address, Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}}
	negotiate := func(media string) {
		_, a := answer(t, n, media)
		if err := c.Apply(a); err != nil {
			t.Fatal(err)
		}
	}
	negotiate(media)
	return c, r, negotiate
}

func TestSymmetricRTP(t *testing.T) {
	c, r, negotiate := socketless(t, pcma)
	now := time.Unix(1000, 0)
	expect := func(what, from string, pt uint8, ssrc uint32, want string) {
		t.Helper()
		before := r.audio
		c.receivePacket(packet(pt, 1, 1, ssrc, 0xd5), netip.MustParseAddrPort(from), now)
		if got, _ := c.latch.source.MarshalText(); string(got) != want || (r.audio > before) != (from == want) {
			t.Errorf("%s: the destination is %q; want %q; %+v", what, got, want, r)
		}
	}
	expect("another network", "198.51.100.1:4000", 8, 1, "")
	expect("an unknown payload type", "192.0.2.9:1", 33, 1, "")
	expect("behind NAT", "192.0.2.8:1", 8, 1, "192.0.2.8:1")
	expect("a second source", "192.0.2.8:2", 8, 1, "192.0.2.8:1")
	now = now.Add(2 * rebindAfter)
	expect("another host during silence", "192.0.2.9:1", 8, 2, "192.0.2.8:1")
	expect("a NAT rebinding", "192.0.2.8:2", 8, 1, "192.0.2.8:2")
	expect("the address in the SDP", "192.0.2.7:4000", 8, 3, "192.0.2.7:4000")
	negotiate(pcma)
	expect("after a refresh", "192.0.2.9:1", 8, 3, "192.0.2.7:4000")
	negotiate(pcma + "c=IN IP4 10.0.0.1\n")
	expect("in flight during a transfer", "192.0.2.7:4000", 8, 3, "192.0.2.7:4000")
	expect("after a transfer", "192.0.2.9:1", 8, 4, "192.0.2.9:1")
	negotiate(pcma + "c=IN IP4 10.0.0.2\n")
	expect("a new address behind the same NAT", "192.0.2.9:1", 8, 4, "192.0.2.9:1")
	now = now.Add(2 * stayAfter)
	expect("the client has stayed", "192.0.2.9:1", 8, 4, "192.0.2.9:1")
	expect("another host afterwards", "192.0.2.10:1", 8, 5, "192.0.2.9:1")
	if r.connected != 1 {
		t.Errorf("%+v", r)
	}
}

func TestDTMF(t *testing.T) {
	c, r, _ := socketless(t, pcma)
	now := time.Unix(1000, 0)
	send := func(ts uint32, code, end, duration byte) {
		now = now.Add(20 * time.Millisecond)
		c.receivePacket(packet(96, 0, ts, 1, code, end<<7, duration, 0), netip.MustParseAddrPort("192.0.2.7:4000"), now)
	}
	press := func(ts uint32, code byte) {
		for _, end := range []byte{0, 0, 0, 1, 1, 1} {
			send(ts, code, end, 1)
		}
	}
	press(100, 1)
	press(900, 1)
	send(100, 1, 1, 1)   // reordered
	send(1700, 11, 1, 1) // all but the end was lost
	send(1700, 11, 0, 1)
	send(2500, 16, 1, 1) // not a key
	now = now.Add(time.Second)
	press(1700, 11) // a replayed capture
	send(3000, 10, 0, 0xff)
	send(3000+0xffff, 10, 1, 1) // the second segment of a long press
	if r.keys != "11##*" || r.audio != 0 {
		t.Errorf("%+v", r)
	}
}

func loopbackOptions() bridge.PlainOptions {
	return bridge.PlainOptions{
		Address: netip.MustParseAddr("127.0.0.1"), Networks: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
	}
}

func TestSendWithPacketTimeAndSRTP(t *testing.T) {
	client, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c, err := Open(&Ports{}, loopbackOptions(), &recorder{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, port, _ := net.SplitHostPort(client.LocalAddr().String())
	_, a := answer(t, newNegotiator(bridge.AllowSRTP), strings.Replace(secure, "4000", port, 1)+"c=IN IP4 127.0.0.1\na=ptime:30\n")
	decrypter, err := srtp.NewReceiver(splitKeys(a.localKey))
	if err != nil || c.Apply(a) != nil || client.SetDeadline(time.Now().Add(testkit.Timeout)) != nil {
		t.Fatal(err)
	}
	if c.HasDestination() {
		t.Fatal("the address in the SDP is used before the client has sent")
	}
	c.mu.Lock()
	c.latch.admit(a.remote, 1, time.Now())
	c.mu.Unlock()
	first := c.timestamp
	for i, skipped := range []int64{0, 0, 0, 5, 0} {
		c.Send(mix.PCMU, bytes.Repeat([]byte{byte(i)}, 160), skipped)
		c.Send(mix.Opus, []byte{1}, 0)
	}
	for i, ts := range []uint32{0, 240, 8 * 160} {
		b := make([]byte, maxPacket)
		n, err := client.Read(b)
		if err == nil {
			b, err = decrypter.Open(b[:n])
		}
		var h forward.Header
		if err != nil || h.Parse(b) != nil || h.TS-first != ts || len(h.Payload) != 240 || h.PT != 0 || h.Marker != (i != 1) {
			t.Fatalf("packet %d: %+v, %v", i, h, err)
		}
	}
}

func TestReceiveSRTP(t *testing.T) {
	c, r, negotiate := socketless(t, secure)
	s, err := srtp.NewSender(splitKeys(c.agreed.remoteKey))
	if err != nil {
		t.Fatal(err)
	}
	from, now := netip.MustParseAddrPort("192.0.2.7:4000"), time.Unix(1000, 0)
	seal := func(seq uint16) []byte {
		return s.Stream(1).Seal(append(make([]byte, 0, 64), packet(0, seq, 0, 1)...), []byte{0xff})
	}
	c.receivePacket(packet(0, 1, 0, 1, make([]byte, 30)...), from, now)
	if c.HasDestination() {
		t.Error("an unauthenticated packet set the destination")
	}
	c.receivePacket(seal(0xffff), from, now)
	c.receivePacket(seal(0), from, now)
	negotiate(secure) // the rollover counter must survive
	c.receivePacket(seal(1), from, now)
	c.receivePacket(seal(1), from, now)
	if r.audio != 3 || r.rejected != 2 {
		t.Errorf("%+v", r)
	}
}

func TestPorts(t *testing.T) {
	var ports Ports
	o := loopbackOptions()
	taken, err := Open(&ports, o, &recorder{})
	check(t, err)
	defer taken.Close()
	if taken.Port()%2 != 0 || taken.rtcp.port() != taken.Port()+1 {
		t.Errorf("ports %d and %d", taken.Port(), taken.rtcp.port())
	}
	o.FirstPort, o.LastPort = uint16(taken.Port()-1), uint16(taken.Port()+1)
	if _, _, err := ports.listen(o); bridge.CodeOf(err) != bridge.Unavailable {
		t.Error("a range without a free even port:", err)
	}
	for _, change := range []func(*bridge.PlainOptions){
		func(o *bridge.PlainOptions) { o.Networks = nil },
		func(o *bridge.PlainOptions) { o.Address = netip.IPv4Unspecified() },
		func(o *bridge.PlainOptions) { o.FirstPort, o.LastPort = 65535, 65535 },
		func(o *bridge.PlainOptions) { o.FirstPort = 5000 },
	} {
		o := loopbackOptions()
		if change(&o); checkOptions(o) == nil {
			t.Errorf("%+v was accepted", o)
		}
	}
}

func FuzzReceivePacket(f *testing.F) {
	f.Add(packet(8, 1, 1, 1, 0xd5), packet(96, 2, 1, 1, 1, 0x80, 0, 160), false)
	f.Add([]byte{0xb1, 96, 0, 0}, packet(200, 0, 0, 0), true)
	f.Add(packet(8, 1, 1, 1, 0xd5), senderReport(), false)
	f.Fuzz(func(t *testing.T, a, b []byte, encrypted bool) {
		media := pcma
		if encrypted {
			media = onlyCM + "|1:4\n"
		}
		c, r, _ := socketless(t, media)
		for _, p := range [][]byte{a, b} {
			c.receivePacket(bytes.Clone(p), netip.MustParseAddrPort("192.0.2.8:1"), time.Unix(1000, 0))
			c.receiveReport(bytes.Clone(p), netip.MustParseAddrPort("192.0.2.7:4001"), time.Unix(1000, 0), false)
			if _, err := c.buildReport(time.Unix(1001, 0)).Marshal(); err != nil {
				t.Error(err)
			}
		}
		if encrypted && !c.Stats().LastPacket.IsZero() || strings.Trim(r.keys, keys) != "" {
			t.Errorf("%+v", r)
		}
	})
}
