//go:build long && !race

package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/dialects/ahoy/client"
)

// The burst has no media, so it fits, but the node delays joins until it has measured that. The SDK gives up after 5 s.
func TestGoSDKConnectsDuringABurstThatFits(t *testing.T) {
	c := newTestCluster(t)
	n := c.add("n0", "DRAGOMAN_LOAD_CORES=0.25", "DRAGOMAN_LOG_LEVEL=warn", "DRAGOMAN_TRANSCRIPTS_LIVE=false")
	c.waitForCluster()
	<-time.After(5 * time.Second) // until the start is no part of the load before the burst
	url := "ws://" + n.ports.HTTP
	var joins sync.WaitGroup
	var joined atomic.Int64
	defer joins.Wait()
	for i := range 108 {
		joins.Go(func() {
			ticket := client.Ticket{Room: fmt.Sprint("meeting-", i/3), Name: fmt.Sprint("Participant ", i), Create: true}
			p, err := client.Join(t.Context(), client.Config{URL: url + "/ahoy/"}, ticket)
			if err != nil {
				t.Errorf("%s: %v", ticket.Name, err)
				return
			}
			joined.Add(1)
			t.Cleanup(p.Close)
		})
	}
	c.until("the node delays joins", func() bool { return joined.Load() >= 13 }) // more might not fit
	<-time.After(time.Second / 2)
	start := time.Now()
	info := lksdk.ConnectInfo{APIKey: "devkey", APISecret: "secret", RoomName: "agents", ParticipantIdentity: "agent"}
	room, err := lksdk.ConnectToRoom(url+"/livekit", info, nil)
	t.Logf("the SDK returned after %s", time.Since(start))
	c.check(err)
	room.Disconnect()
}
