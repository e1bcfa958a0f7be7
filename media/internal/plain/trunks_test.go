package plain

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"github.com/pion/rtcp"
	pion "github.com/pion/srtp/v3"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
	"dragoman/media/mix"
	"dragoman/media/srtp"
)

var (
	trunkRTP  = netip.MustParseAddrPort("192.0.2.7:4000")
	trunkRTCP = netip.MustParseAddrPort("192.0.2.7:4001")
	epoch     = time.Unix(1000, 0)
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func confirmed() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

func senderReport() []byte {
	b, _ := rtcp.SenderReport{SSRC: 1, NTPTime: 0x1111222233334444}.Marshal()
	return b
}

func expectDestinations(t *testing.T, c *Conn, what, want string) {
	t.Helper()
	media, _ := c.destination(&c.latch).MarshalText()
	control, _ := c.destination(&c.reports.latch).MarshalText()
	if got := fmt.Sprintf("%s,%s", media, control); got != want {
		t.Errorf("%s: RTP and RTCP go to %q, want %q", what, got, want)
	}
}

func TestSendsFirstThenLatches(t *testing.T) {
	c, _, negotiate := socketless(t, pcma)
	expectDestinations(t, c, "before the ACK", ",")
	c.options.Confirmed = confirmed()
	expectDestinations(t, c, "after the ACK", "192.0.2.7:4000,192.0.2.7:4001")
	c.receivePacket(packet(8, 1, 1, 1, 0xd5), netip.MustParseAddrPort("192.0.2.8:6000"), epoch)
	c.receiveReport(senderReport(), netip.MustParseAddrPort("192.0.2.8:7000"), epoch, false)
	negotiate(pcma)
	expectDestinations(t, c, "behind NAT", "192.0.2.8:6000,192.0.2.8:7000")
	negotiate("m=audio 4010 RTP/AVP 8\na=recvonly\na=rtcp:4020 IN IP4 192.0.2.9\n")
	expectDestinations(t, c, "a new, silent port", "192.0.2.7:4010,192.0.2.9:4020")
	negotiate(pcma + "c=IN IP4 198.51.100.1\n")
	expectDestinations(t, c, "another network", "192.0.2.8:6000,192.0.2.8:7000")
}

func TestSDPCannotSelectOtherDestinations(t *testing.T) {
	c, _, negotiate := socketless(t, pcma+"a=rtcp:4001 IN IP4 198.51.100.1\n")
	c.options.Confirmed = confirmed()
	expectDestinations(t, c, "RTCP in another network", "192.0.2.7:4000,")
	c.options.Networks = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	for _, addr := range []string{"127.0.0.1", "::ffff:127.0.0.1", "169.254.0.1", "224.0.1.1", "255.255.255.255", "0.0.0.0", "2001:db8::1", "example.org"} {
		negotiate(pcma + "c=IN IP4 " + addr + "\n")
		expectDestinations(t, c, addr, ",")
	}
	negotiate("m=audio 53 RTP/AVP 8\n")
	expectDestinations(t, c, "a system port", ",")
}

func TestRefusedSourceIsReportedOnce(t *testing.T) {
	c, r, negotiate := socketless(t, pcma)
	outside, audio := netip.MustParseAddrPort("198.51.100.1:4000"), packet(8, 1, 1, 1, 0xd5)
	c.receivePacket([]byte("not an RTP packet"), netip.MustParseAddrPort("198.51.100.2:4000"), epoch)
	c.receivePacket(audio, outside, epoch)
	c.receivePacket(audio, outside, epoch)
	c.receivePacket(audio, trunkRTP, epoch)
	negotiate(pcma)
	c.receivePacket(audio, outside, epoch) // the call works, so this is not the trunk
	if len(r.refused) != 1 || r.refused[0] != outside.Addr() {
		t.Errorf("%+v", r)
	}
}

func TestRTCPKeepsCallAlive(t *testing.T) {
	c, _, _ := socketless(t, pcma)
	c.receiveReport(senderReport(), netip.MustParseAddrPort("198.51.100.1:4001"), epoch, false)
	c.receiveReport(senderReport(), netip.MustParseAddrPort("192.0.2.9:4001"), epoch, false)
	c.receiveReport(senderReport()[:12], trunkRTCP, epoch, false)
	if !c.Stats().LastPacket.IsZero() {
		t.Error("a foreign or truncated report was accepted")
	}
	if c.receiveReport(senderReport(), trunkRTCP, epoch, false); !c.Stats().LastPacket.Equal(epoch) {
		t.Error("RTCP on its own port was ignored")
	}
	if c.receivePacket(senderReport(), trunkRTP, epoch.Add(time.Second)); !c.Stats().LastPacket.After(epoch) {
		t.Error("RTCP on the RTP port was ignored")
	}
}

func TestReceptionReport(t *testing.T) {
	c, _, _ := socketless(t, pcma)
	for i, ms := range []time.Duration{0, 20, -1, 80} { // one is lost, and one is 20 ms late
		if ms >= 0 {
			c.receivePacket(packet(8, uint16(0xfffe+i), uint32(160*i), 1, 0xd5), trunkRTP, epoch.Add(ms*time.Millisecond))
		}
	}
	c.receiveReport(senderReport(), trunkRTCP, epoch, false)
	want := rtcp.ReceptionReport{SSRC: 1, FractionLost: 64, TotalLost: 1, LastSequenceNumber: 0x10001, Jitter: 10, LastSenderReport: 0x22223333, Delay: 1 << 16}
	if got := c.buildReport(epoch.Add(time.Second)).(*rtcp.ReceiverReport).Reports; len(got) != 1 || got[0] != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// trunkSocket is a trunk's port on 127.0.0.1.
type trunkSocket struct {
	*net.UDPConn
	t    *testing.T
	port int
}

func newTrunkSocket(t *testing.T) trunkSocket {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(t, err)
	t.Cleanup(func() { c.Close() })
	check(t, c.SetDeadline(time.Now().Add(testkit.Timeout)))
	return trunkSocket{c, t, c.LocalAddr().(*net.UDPAddr).Port}
}

func (s trunkSocket) next() ([]byte, netip.AddrPort) {
	s.t.Helper()
	b := make([]byte, maxPacket)
	n, from, err := s.ReadFromUDPAddrPort(b)
	check(s.t, err)
	return b[:n], from
}

// openCall negotiates a confirmed call of PCMU with two new sockets.
func openCall(t *testing.T, o bridge.PlainOptions, attributes string) (c *Conn, media, control trunkSocket) {
	o.Confirmed, media, control = confirmed(), newTrunkSocket(t), newTrunkSocket(t)
	c, err := Open(&Ports{}, o, &recorder{})
	check(t, err)
	t.Cleanup(func() { c.Close() })
	_, a := answer(t, newNegotiator(bridge.AllowSRTP), fmt.Sprintf("m=audio %d RTP/AVP 0\nc=IN IP4 127.0.0.1\na=rtcp:%d\n%s", media.port, control.port, attributes))
	check(t, c.Apply(a))
	return c, media, control
}

func TestSenderReport(t *testing.T) {
	for _, attributes := range []string{"", "a=rtcp-mux\n", cryptoCM} {
		c, media, control := openCall(t, loopbackOptions(), attributes)
		port := c.Port() + 1
		if attributes == "a=rtcp-mux\n" {
			control, port = media, c.Port()
		}
		for i, after := range []time.Duration{0, time.Second, reportInterval} {
			c.Send(mix.PCMU, make([]byte, 160), 0)
			media.next()
			if c.SendReport(time.Now().Add(after)); i == 1 { // not due
				continue
			}
			b, from := control.next()
			if attributes == cryptoCM {
				r, err := srtp.NewReceiver(splitKeys(c.agreed.localKey))
				check(t, err)
				b, err = r.OpenRTCP(b)
				check(t, err)
			}
			var compound rtcp.CompoundPacket
			check(t, compound.Unmarshal(b))
			if r := compound[0].(*rtcp.SenderReport); r.SSRC != c.ssrc || int(r.PacketCount) != i+1 || int(from.Port()) != port {
				t.Errorf("%q: %v from %v", attributes, r, from)
			}
		}
	}
}

func TestSourceAddress(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	o := loopbackOptions()
	o.Address, o.Listen = netip.MustParseAddr("127.0.0.2"), netip.IPv4Unspecified()
	c, media, control := openCall(t, o, "")
	c.Send(mix.PCMU, make([]byte, 160), 0)
	c.SendReport(time.Now())
	for _, s := range []trunkSocket{media, control} {
		if _, from := s.next(); from.Addr() != o.Address {
			t.Errorf("a packet comes from %v, not from the address in the SDP", from)
		}
	}
	translated := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.3"), uint16(c.Port())) // as by NAT
	_, err := media.WriteToUDPAddrPort(packet(0, 1, 1, 1, 0xff), translated)
	check(t, err)
	for from := (netip.AddrPort{}); from != translated; _, from = media.next() {
		c.Send(mix.PCMU, make([]byte, 160), 0)
	}
}

// Pion encrypts, and changes the master key after a rollover of the sequence number.
func TestSuitesWithMKI(t *testing.T) {
	for name, s := range suites {
		first, second := bytes.Repeat([]byte{1}, s.key+s.salt), bytes.Repeat([]byte{2}, s.key+s.salt)
		c, r, _ := socketless(t, fmt.Sprintf("m=audio 4000 RTP/SAVP 0\na=crypto:1 %s inline:%s|2^31|1:2;inline:%s|258:2\n",
			name, base64.StdEncoding.EncodeToString(first), base64.StdEncoding.EncodeToString(second)))
		trunk, err := pion.CreateContext(first[:s.key], first[s.key:], pion.ProtectionProfile(s.profile), pion.MasterKeyIndicator([]byte{0, 1}))
		check(t, err)
		check(t, trunk.AddCipherForMKI([]byte{1, 2}, second[:s.key], second[s.key:]))
		check(t, trunk.AddCipherForMKI([]byte{9, 9}, second[:s.key], second[s.key:]))
		for i, mki := range [][]byte{{0, 1}, {0, 1}, {1, 2}, {9, 9}} {
			check(t, trunk.SetSendMKI(mki))
			b, err := trunk.EncryptRTP(nil, packet(0, uint16(0xffff+i), 0, 1, 0xff), nil)
			check(t, err)
			c.receivePacket(b, trunkRTP, epoch)
			b, err = trunk.EncryptRTCP(nil, senderReport(), nil)
			check(t, err)
			c.receiveReport(b, trunkRTCP, epoch, false)
		}
		if r.audio != 3 || r.rejected != 2 {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestShiftedEndPackets(t *testing.T) {
	for _, shifts := range [][3]int{{0, 160, 320}, {160, 160, 160}, {0, 800, 1600}, {0, -160, 90000}} {
		c, r, _ := socketless(t, pcma)
		for press := range 3 {
			for i := range 7 {
				ts, end, duration := 100000+2000*press, byte(0), 160*min(i+1, 5)
				if i >= 4 {
					ts, end = ts+shifts[i-4], 0x80
				} else if press == 2 { // only its end packets arrive
					continue
				}
				at := epoch.Add(time.Duration(250*press+20*i) * time.Millisecond)
				c.receivePacket(packet(96, uint16(7*press+i), uint32(ts), 1, 5, end, byte(duration>>8), byte(duration)), trunkRTP, at)
			}
		}
		if r.keys != "555" {
			t.Errorf("shifts %v: keys %q", shifts, r.keys)
		}
	}
}

func TestTonesEventsAndEchoes(t *testing.T) {
	c, r, _ := socketless(t, pcma)
	c.ExpectEcho('1', epoch)
	c.ReceiveTone('1', epoch.Add(echoDelay/2))
	c.ReceiveTone('2', epoch.Add(echoDelay/2))
	for i := range 2 { // the gateway leaks the start of each tone
		at := epoch.Add(time.Duration(i+2) * time.Second)
		c.ReceiveTone('1', at)
		c.receivePacket(packet(0x80|96, uint16(i), uint32(8000*i), 1, 1, 0, 0, 160), trunkRTP, at.Add(40*time.Millisecond))
	}
	if r.keys != "211" {
		t.Errorf("keys %q", r.keys)
	}
}
