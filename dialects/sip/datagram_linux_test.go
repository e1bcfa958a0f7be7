package sip_test

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
)

// startOverUDP starts a server on all interfaces. Its telephones call the host's second
// address, and receive only from that address.
func startOverUDP(t *testing.T) (_ *world, phoneAt func(ip string) *siptest.Phone) {
	w := &world{T: t}
	socket, err := net.ListenUDP("udp", nil)
	w.must(err)
	w.rooms = bridge.NewLocal(bridge.LocalConfig{Media: &bridgetest.Media{}})
	t.Cleanup(func() { w.rooms.Close(t.Context()) })
	s, err := sip.Start(sip.Config{
		UDP: socket, Address: func(a netip.Addr) netip.Addr { return a }, Advertises: func(netip.Addr) bool { return true },
		Draining: func() bool { return false }, MaxCalls: 10, MaxDuration: time.Hour,
		Trunks: []sip.Trunk{{Networks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/29")}}},
	}, dialects.Env{Host: w.rooms, Store: &siptest.Store{}, Log: slog.New(slog.DiscardHandler)})
	w.must(err)
	t.Cleanup(func() { s.Close() })
	return w, func(ip string) *siptest.Phone {
		conn, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(ip)}, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2), Port: socket.LocalAddr().(*net.UDPAddr).Port})
		w.must(err)
		return siptest.NewPhone(t, conn, number, "100")
	}
}

func TestResponsesFollowVia(t *testing.T) {
	_, phoneAt := startOverUDP(t)
	source, listener := phoneAt("127.0.0.1"), phoneAt("127.0.0.1")
	port := listener.LocalAddr().(*net.UDPAddr).Port
	for i, c := range []struct {
		via, param string
		receivers  []*siptest.Phone
	}{
		{"127.0.0.1:%d", "", []*siptest.Phone{listener}},
		{"127.0.0.1:%d;rport", fmt.Sprint("rport=", source.LocalAddr().(*net.UDPAddr).Port), []*siptest.Phone{source}},
		{"phone.invalid:%d", "received=127.0.0.1", []*siptest.Phone{source, listener}},
	} {
		source.Via = fmt.Sprintf(c.via, port)
		source.Send(source.Text("OPTIONS", ""))
		for _, p := range c.receivers {
			if res := p.Next(); int(res.CSeq().SeqNo) != i+1 || !strings.Contains(res.Via().Value(), c.param) {
				t.Errorf("Via %s: the response is\n%s", source.Via, res)
			}
		}
	}
}

func TestRequestsFollowRouteAndContact(t *testing.T) {
	w, phoneAt := startOverUDP(t)
	direct, routed, misled := phoneAt("127.0.0.1"), phoneAt("127.0.0.1"), phoneAt("127.0.0.1")
	contact, proxy, outsider := phoneAt("127.0.0.1"), phoneAt("127.0.0.3"), phoneAt("127.0.0.9")
	direct.Contact, routed.Contact, misled.Contact = contact.Via, contact.Via, outsider.Via
	direct.Call()
	routed.Call("Record-Route: <sip:" + proxy.Via + ";lr>, <sip:" + outsider.Via + ";lr>")
	misled.Call()
	for _, p := range []*siptest.Phone{direct, routed, misled} {
		if got := p.Do(200, "UPDATE", "").Contact().Address.Host; got != "127.0.0.2" {
			t.Errorf("the Contact is %s, not the called address", got)
		}
	}
	w.dismissCalls()
	for _, p := range []*siptest.Phone{contact, proxy, misled} {
		p.Accept("BYE", "")
	}
	outsider.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	if n, _ := outsider.Read(make([]byte, 1)); n > 0 {
		t.Error("a request has left the trunk's networks")
	}
}

// A NAT may change the port of a telephone that knows its public address.
func TestWrongContactFallsBackToTheSource(t *testing.T) {
	w, phoneAt := startOverUDP(t)
	for _, silent := range []bool{true, false} {
		p, contact := phoneAt("127.0.0.1"), phoneAt("127.0.0.1")
		p.Contact = contact.Via
		p.Call()
		p.Do(200, "UPDATE", "") // follows the ACK
		if w.dismissCalls(); !silent {
			refuseNext(contact, 481)
		}
		p.Accept("BYE", "")
	}
}

func (w *world) dismissCalls() {
	for _, s := range w.rooms.Sessions() {
		_ = s.Dismiss(w.Context()) // the call may leave first
	}
}
