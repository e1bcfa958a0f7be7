//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
)

// startDistantNode starts a cluster's first node, which reaches the database through a proxy.
func startDistantNode(t *testing.T) (*testCluster, *node, *pgtest.Proxy) {
	c := newTestCluster(t)
	c.noMedia = true
	proxy := pgtest.NewProxy(t, c.database)
	return c, c.add("far", "DRAGOMAN_STORE_URL="+proxy.URL), proxy
}

// The other node has no participant in the room, so only the database has the ban.
func TestDistantDatabaseStoresABan(t *testing.T) {
	c, far, proxy := startDistantNode(t)
	proxy.SetRoundTrip(150 * time.Millisecond)
	ahoy := dialect(t, "ahoy")
	for _, room := range []string{"hall", "other"} {
		c.enter(far, ahoy, room, "Host")
	}
	c.enter(far, ahoy, "hall", "Guest")
	near := c.add("near")
	c.waitForCluster()
	far.do(http.MethodPost, "rooms/hall/kick", map[string]any{"participant": far.id("hall", "Guest"), "ban": true})
	bridge.Sleep(t.Context(), 3*time.Second) // the command waits for only one second of the write
	far.signal(syscall.SIGKILL)
	c.nodes = c.live()
	c.waitForCluster()
	(&round{testCluster: c}).expectRefusal("hall", "", bridge.Banned)
	c.enter(near, ahoy, "other", "Guest")
}

func TestDistantDatabaseJoins(t *testing.T) {
	c, far, proxy := startDistantNode(t)
	event := c.createEvent(far)
	for _, row := range []struct {
		name, dialect, room, invite string
		trips                       int
	}{
		{"k3k by name", "k3k", "hall", "", 16},
		{"k3k with an invite", "k3k", event.Room, event.Invite, 20},
		{"LiveKit", "livekit", "hall", "", 6},
	} {
		guests := 0
		join := func() {
			guests++
			o := driver.Options{Addr: far.ports.HTTP, Path: "/" + row.dialect, Name: fmt.Sprint(row.name, guests), Invite: row.invite}
			client := dialect(t, row.dialect).New(o)
			t.Cleanup(client.Close)
			c.do(o.Name+" joins", func(ctx context.Context) error { return client.Join(ctx, row.room, bridge.NoRole) })
		}
		proxy.SetRoundTrip(0)
		var trips []int
		for range 10 { // the node's periodic queries add to some counts
			trips = append(trips, proxy.CountRoundTrips(join))
		}
		proxy.SetRoundTrip(80 * time.Millisecond)
		var times []time.Duration
		for range 5 {
			start := time.Now()
			join()
			times = append(times, time.Since(start).Round(time.Millisecond))
		}
		t.Logf("%s: %v round trips; %v at 80 ms", row.name, trips, times)
		slices.Sort(times)
		if slices.Min(trips) > row.trips || times[len(times)/2] > 2*time.Second {
			t.Errorf("%s: want at most %d round trips, and a median of at most 2 s", row.name, row.trips)
		}
	}
}

func TestDistantDatabaseInTheDoctor(t *testing.T) {
	_, far, proxy := startDistantNode(t)
	for delay, grade := range map[time.Duration]string{40 * time.Millisecond: "ok", 150 * time.Millisecond: "warn"} {
		proxy.SetRoundTrip(delay)
		doctor := exec.CommandContext(t.Context(), inprocess.Binary(t), "doctor", "--dev")
		doctor.Env = far.cmd.Env
		out, _ := doctor.CombinedOutput() // other checks may fail
		line := regexp.MustCompile(grade + ` +database latency +a round trip takes.*`).Find(out)
		if line == nil {
			t.Errorf("%s: want %s in:\n%s", delay, grade, out)
		}
		t.Logf("%s", line)
	}
}
