//go:build long && !race

package browser

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// TestCausesFromChromium drops 30 % of a publisher's packets for nine seconds, and then 30 % of the packets to one of its
// two viewers. Both viewers report the publisher's loss too.
func TestCausesFromChromium(t *testing.T) {
	browser, err := startChromium(t.Context())
	check(t, err)
	defer browser.Close()
	uplink, err := mediatest.NewProxy()
	check(t, err)
	defer uplink.Close()
	store := bridge.Secret("sqlite:" + t.TempDir() + "/db")
	options := node.Options{Config: func(c *config.Config) {
		c.Store.URL, c.Store.Key = store, "a key that outlasts the restart"
		c.Media.TCP, c.Media.Advertise, c.Media.ICELite = "", []string{uplink.Addr().String()}, true
	}}
	n := node.Start(t, options)
	uplink.Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(n.Ports().UDP)))
	l := &lab{TB: t, browser: browser, page: serve(t), door: liveKitEndpoint(n.Ports().HTTP), udp: n.Ports().UDP}
	l.publish("room", device{Width: 320, FPS: 15, Bitrate: 300_000})
	l.watch("room", mediatest.Loss{})
	downlink := l.watch("room", mediatest.Loss{}).proxy
	burst := func(p *mediatest.Proxy, loss mediatest.Loss) {
		p.Set(loss)
		<-time.After(9 * time.Second)
		p.Set(mediatest.Loss{})
		<-time.After(2 * bridge.MeasureInterval)
	}
	<-time.After(bridge.MeasureInterval)
	burst(uplink, mediatest.Loss{Up: 0.3, Delay: 20 * time.Millisecond})
	burst(downlink, mediatest.Loss{Down: 0.3})
	l.clear()
	check(t, n.Close())

	operator := node.Operator(node.Start(t, options).Admin())
	page, err := operator.SearchHistory(t.Context(), admin.HistorySearch{})
	if err != nil || len(page.Records) != 3 {
		t.Fatalf("%+v, %v", page, err)
	}
	m, err := operator.HistoryMeeting(t.Context(), page.Records[0].ID.String())
	check(t, err)
	for i, want := range []history.Cause{history.CauseUplink, history.CauseNone, history.CauseDownlink} {
		r := m.Participants[i].Records[0]
		t.Logf("%s (%s): %v, %v", r.Name, r.Client, r.Impaired, r.Series.Samples)
		if r.Cause != want || r.Name == "" || !strings.HasPrefix(r.Client, "livekit-js/2.") || !strings.Contains(r.Client, "Chrome/") {
			t.Errorf("participant %d: the cause is %s, want %s", i, r.Cause, want)
		}
	}
}
