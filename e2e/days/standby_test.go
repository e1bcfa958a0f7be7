//go:build long && !race

package days

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge/notify/smtptest"
	"dragoman/bridge/store/pgtest"
	asnclient "dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/testkit/vacant"
)

// During a meeting, the host with the primary database and the room's node loses power. The standby is promoted later.
func TestFailoverToAStandby(t *testing.T) {
	c := installCluster(t, "n1", "n2", "n3")
	standby, err := c.postgres.Standby(t.Context())
	must(t, err)
	t.Cleanup(func() { standby.Close() })
	c.configure(`store: {url: %q}`, pgtest.At(c.database, c.postgres, standby))
	for _, n := range c.nodes {
		n.configure(`http: {public_url: "http://%s"}`, vacant.Addr(t))
		n.useMailServer(vacant.Addr(t)) // it is down, so that mail stays queued
	}
	first := c.start().nodes[0]
	must(t, os.WriteFile(first.file("password"), []byte("sesame"), 0o600))
	first.run("room", "create", "board", "--keep", "--keep-chat", "10", "--password-file", "password")
	owner, others := c.owner("board")
	link, revoked := owner.link("board"), owner.link("board")
	ann := others[0].browser("Ann", "192.0.2.1")
	ann.is(inside, ann.join("board", link))
	ann.credentials["receipt"] = ann.socket.await("receipt", "")
	ann.do("say", fields{"text": "before the failover"})
	first.mailInvitation("queued@example.org")
	<-time.After(2 * time.Second) // nodes copy a new room's records within a second
	owner.run("room", "link", "board", "--revoke", "https://"+domain+"/?room=board#key="+revoked)

	thaw, err := c.postgres.Freeze(t.Context())
	must(t, err)
	defer thaw()
	for _, limit := range []time.Duration{4500 * time.Millisecond, time.Second} { // the first includes the detection
		started := time.Now()
		outcome := ann.reconnect()
		took := time.Since(started)
		if t.Logf("a reconnect without the database took %s", took); outcome != inside || took > limit {
			t.Errorf("outcome %q, limit %s", outcome, limit)
		}
	}
	owner.crash()
	awaitCluster(others...)
	eventually(t, "the room has failed over", func() bool { return strings.Contains(others[1].get("/api/v1/nodes"), `"board"`) })
	expectJoins := func(n *clusterNode) {
		t.Helper()
		for credential, admitted := range map[string]bool{link: true, "sesame": true, revoked: false} {
			if outcome := n.browser("Ben", "192.0.2.2").join("board", credential); (outcome == inside) != admitted {
				t.Errorf("%s with %.8s: %s", n.name, credential, outcome)
			}
		}
		asn, err := asnclient.Join(t.Context(), asnclient.Config{URL: "ws://" + n.http + "/asn/ws", Encoding: rose.JSON},
			asnclient.Ticket{Conference: "board", Name: "Cleo", Password: "sesame"})
		if err != nil {
			t.Errorf("%s with asn: %v", n.name, err)
		} else {
			asn.Kill()
		}
		token := n.run("token", "livekit", "-c", "dragoman.yaml", "--room", "board", "--identity", "dan")
		token = strings.Fields(token[strings.Index(token, "eyJ"):])[0]
		ws, _, err := websocket.DefaultDialer.Dial("ws://"+n.http+"/livekit/rtc?protocol=15&access_token="+token, proxyHeader("192.0.2.4"))
		if err != nil {
			t.Fatalf("%s with a LiveKit token: %v", n.name, err)
		}
		ws.Close()
	}
	for _, n := range others {
		expectJoins(n)
	}

	must(t, standby.Promote(t.Context()))
	promoted := time.Now()
	for _, n := range others {
		eventually(t, n.name+" uses the standby", func() bool { return strings.Contains(n.get("/metrics"), "\ndragoman_store_usable 1\n") })
	}
	t.Logf("the nodes use the standby %s after its promotion", time.Since(promoted))
	owner.launch()
	awaitCluster(c.nodes...)
	expectJoins(owner)

	// The operator removes the lost host from the configuration, and the mail server is back.
	mailServer, mails := smtptest.Start(t)
	for _, n := range c.nodes {
		n.stop()
		n.configure(`store: {url: %q}`, pgtest.At(c.database, standby))
		n.useMailServer(mailServer)
	}
	c.start()
	awaitMailTo(t, mails, "queued@example.org")
	ann.is(inside, ann.join("board", link))
	ann.sees("snapshot", "before the failover")
}
