package cluster_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
)

// The next owner cannot repeat a decision whose target has left, but the moderator gets a success.
func TestDelayedDecisionOutlastsItsTargetAndTheOwner(t *testing.T) {
	for _, decision := range []string{"mute", "send back"} {
		t.Run(decision, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newSlowLecture(t)
				defer o.Close()
				var series bridge.Series
				for _, g := range o.guests[:4] {
					g.script, g.done = []string{"admit", decision}, 2
					o.must(o.host.Do(series.Bind(t.Context()), new(standing).decide(decision, g.At.Self.ID)))
				}
				last := o.guests[3]
				if decision == "mute" {
					go last.Leave(t.Context(), bridge.ByLoss)
				}
				synctest.Wait()
				o.crash(0)
				o.must(series.Wait())
				time.Sleep(10 * time.Second) // virtual time
				o.checkStanding("running", o.expectSettled().Local, last)
			})
		})
	}
}

// newSlowLecture returns a room that is large enough to delay its commits. Its guests are inside, and a write takes 50 ms.
func newSlowLecture(t *testing.T) *overload {
	o := &overload{store: &bridgetest.Checkpoints{}, start: time.Now()}
	nodes, err := clustertest.NewCluster(3, nil, func() bridge.LocalConfig {
		life, crash := context.WithCancel(context.Background())
		own := &bridgetest.OverloadedCheckpoints{Checkpoints: o.store, Life: life, Plan: func(bool) (bridgetest.Outcome, time.Duration) {
			return bridgetest.Succeeds, 50 * time.Millisecond
		}}
		o.stores, o.crashes = append(o.stores, own), append(o.crashes, crash)
		return bridge.LocalConfig{Media: &bridgetest.Media{}, Checkpoints: own}
	})
	o.testCluster = &testCluster{Cluster: nodes, t: t}
	o.must(err)
	o.must(o.Settle(10 * time.Second))
	o.room = o.roomOf(o.Nodes[0])
	spec := &bridge.Spec{Settings: bridge.Settings{Default: bridge.Speaker}}
	o.host = o.attend(1, bridge.JoinRequest{Create: spec, Name: "Host", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
	for i := range 30 {
		o.guests = append(o.guests, o.attend(i%3, bridge.JoinRequest{Name: fmt.Sprint("Guest ", i), Kind: bridge.Guest}))
	}
	o.must(o.host.Do(t.Context(), bridge.SetWaitingRoom{On: true}))
	time.Sleep(5 * time.Second) // virtual time
	return o
}
