package membership

import (
	"net"
	"strings"
	"testing"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

func TestGossipRespondsFromTheAdvertisedAddress(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	port := strings.TrimPrefix(vacant.Addr(t), "127.0.0.1")
	advertised := "127.0.0.2" + port
	g, err := NewGossip(GossipConfig{Node: "a", Bind: port, Advertise: advertised, Link: advertised})
	check(err)
	defer g.Close()
	other, err := net.ListenPacket("udp4", "127.0.0.1:0")
	check(err)
	defer other.Close()
	check(other.SetDeadline(time.Now().Add(testkit.Timeout)))
	to, err := net.ResolveUDPAddr("udp4", advertised)
	check(err)
	for _, packet := range []string{"", "\x00\x81\xa5SeqNo\x01"} { // the second is memberlist's ping
		_, err = other.WriteTo([]byte(packet), to)
		check(err)
	}
	_, from, err := other.ReadFrom(make([]byte, 1500))
	if check(err); from.String() != advertised {
		t.Errorf("the response comes from %v, want %s", from, advertised)
	}
	nodes, err := Probe(t.Context(), GossipConfig{Node: ProbeName, Bind: "127.0.0.1:0"}, advertised)
	if check(err); len(nodes) != 1 {
		t.Errorf("a join finds the nodes %v", nodes)
	}
}
