//go:build long && !race

package days

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/store/pgtest"
)

// The former primary starts again after a failover. Later the promoted server is lost, and the operator goes back.
func TestOperatorHandlesAFormerPrimary(t *testing.T) {
	c := installCluster(t, "n1", "n2", "n3")
	standby, err := c.postgres.AsyncStandby(t.Context())
	must(t, err)
	t.Cleanup(func() { standby.Close() })
	c.configure(`store: {url: %q}`, pgtest.At(c.database, c.postgres, standby))
	first, second, absent := c.start().nodes[0], c.nodes[1], c.nodes[2]
	await := func(path, text string, nodes ...*clusterNode) {
		t.Helper()
		for _, n := range nodes {
			eventually(t, n.name+" reports "+text, func() bool { return strings.Contains(n.get(path), text) })
		}
	}
	awaitLog := func(n *clusterNode, text string) {
		t.Helper()
		eventually(t, n.name+" logs "+text, func() bool { return strings.Contains(n.log(), text) })
	}
	absent.stop()
	must(t, c.postgres.Crash(t.Context()))
	must(t, standby.Promote(t.Context()))
	must(t, c.postgres.Restart(t.Context()))
	await("/readyz", "degraded: host 1 of store.url is a second writable database server", first, second)
	await("/metrics", "dragoman_store_extra_primaries 1", first, second)
	awaitCluster(first, second)
	awaitLog(first, "database has failed over")
	awaitLog(first, "second writable database server")

	must(t, standby.Crash(t.Context()))
	const refusal = "the database server is on an earlier timeline"
	await("/readyz", refusal, first, second)
	<-time.After(3 * time.Second) // the nodes announce their outage; before that, the third would stay apart
	absent.launch()               // only its peers know of the failover
	await("/readyz", refusal, absent)
	await("/readyz", "host 1 of store.url is a database server on an earlier timeline", first)
	second.stop()
	second.launch()
	awaitLog(first, "dragoman store accept-timeline")
	await("/readyz", "waiting for the database", second)
	_, err = second.try("store", "check", "-c", "dragoman.yaml")
	second.prints(fmt.Sprint(err), refusal, "dragoman store accept-timeline")

	absent.prints(absent.run("store", "accept-timeline", "-c", "dragoman.yaml"), "accepted", "revocations in it again")
	await("/metrics", "\ndragoman_store_usable 1\n", c.nodes...)
	awaitCluster(c.nodes...)
	must(t, standby.Restart(t.Context()))
	await("/readyz", "host 2 of store.url is a second writable database server", c.nodes...)
}
