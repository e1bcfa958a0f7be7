package serve_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/admin"
)

// These tests open a kept room from a copy that is older than the store, or incomplete.

const reopenedRoom = "practice"

// reconcileTime is how long a room may differ from the store after an outage.
const reconcileTime = 10 * time.Second

func (n *virtualNode) createKept(id string, settings bridge.Settings) {
	in := admin.Spec{
		ID: id, Keep: true, Settings: admin.Settings{Settings: settings}, Password: new("old"), Secrets: map[string]string{"moderator": chairPassword},
	}
	n.site.must(n.call(http.MethodPost, "rooms", in, nil))
}

func (n *virtualNode) joinWith(password bridge.Secret) (*virtualClient, error) {
	return n.join(bridge.JoinRequest{Room: reopenedRoom, Kind: bridge.Guest, Name: "Guest", Secret: password})
}

func (n *virtualNode) mustJoinWith(password bridge.Secret) *virtualClient {
	n.site.Helper()
	c, err := n.joinWith(password)
	n.site.must(err)
	return c
}

func (n *virtualNode) expectNewPassword() {
	n.site.Helper()
	if _, err := n.joinWith("old"); bridge.CodeOf(err) != bridge.WrongSecret {
		n.site.Errorf("joining with the old password: %v, want a refusal", err)
	}
	n.mustJoinWith("new")
}

// startKeptCluster returns the owner of reopenedRoom, its successor and a third node.
func startKeptCluster(v *virtualSite, settings bridge.Settings) (owner, successor, third *virtualNode) {
	owner, successor, third = v.startNode(), v.startNode(), v.startNode()
	v.preferOldestNode()
	owner.createKept(reopenedRoom, settings)
	if !owner.runs(reopenedRoom) {
		v.Fatal("the room has opened on another node")
	}
	return owner, successor, third
}

func TestFailoverReadsStoredChat(t *testing.T) {
	for _, outage := range []bool{false, true} {
		t.Run(fmt.Sprint("outage=", outage), func(t *testing.T) {
			runVirtualSite(t, true, func(v *virtualSite) {
				owner, successor, third := startKeptCluster(v, bridge.Settings{KeepChat: 10, WaitingRoom: true})
				host := owner.mustJoinWith(chairPassword)
				for _, c := range []bridge.Command{chatLine("cleared"), bridge.ClearChat{}, chatLine("first"), chatLine("second")} {
					v.must(host.Do(v.Context(), c))
					v.pass(time.Second)
				}
				waiter := successor.mustJoinWith("old")
				v.pass(2 * time.Second)
				repair := func() {}
				if outage {
					repair = v.interruptStore()
				}
				v.crash(owner)
				v.pass(virtualFailover)
				host = successor.mustJoinWith(chairPassword)
				repair()
				v.must(host.Do(v.Context(), chatLine("third"))) // before the room has read the store
				v.pass(reconcileTime)
				if waiter.gone || !waiter.view.Waiting {
					v.Error("the guest no longer waits")
				}
				expectChat := func(when string, n *virtualNode) {
					if got := n.mustJoinWith(chairPassword).chatText(); got != "first, second, third" {
						v.Errorf("the chat after %s is %q", when, got)
					}
				}
				expectChat("the failover", third)
				v.crash(v.nodes...)
				expectChat("a restart", v.startNode())
			})
		})
	}
}

func TestChatClearedDuringOutageStaysCleared(t *testing.T) {
	runVirtualSite(t, true, func(v *virtualSite) {
		owner, successor, third := startKeptCluster(v, bridge.Settings{KeepChat: 10})
		host := successor.mustJoinWith(chairPassword)
		v.must(host.Do(v.Context(), chatLine("cleared")))
		v.pass(2 * time.Second)
		repair := v.interruptStore()
		v.crash(owner)
		v.pass(virtualFailover)
		v.must(host.Do(v.Context(), bridge.ClearChat{}))
		repair()
		v.pass(reconcileTime)
		if got := host.chatText() + third.mustJoinWith("old").chatText(); got != "" {
			v.Errorf("the chat is %q", got)
		}
	})
}

func TestStartingNodeOpensNoDeletedRoom(t *testing.T) {
	runVirtualSite(t, true, func(v *virtualSite) {
		v.Latency = 50 * time.Millisecond
		first := v.startNode()
		var rooms []string
		for i := range 30 {
			rooms = append(rooms, fmt.Sprintf("room-%02d", i))
			first.createKept(rooms[i], bridge.Settings{})
		}
		first.createKept(reopenedRoom, bridge.Settings{})
		second := v.launch()
		for second.Cluster.Stats().Links.Usable == 0 {
			v.pass(v.Latency)
		}
		for i := range rooms {
			room := rooms[i*7%len(rooms)] // in another order than the store's list
			v.must(first.call(http.MethodDelete, "rooms/"+room, nil, nil))
			v.pass(v.Latency)
		}
		v.pass(reconcileTime)
		for _, room := range rooms {
			if _, err := second.join(bridge.JoinRequest{Room: bridge.RoomID(room), Secret: "old"}); bridge.CodeOf(err) != bridge.NotFound {
				v.Errorf("joining the deleted %s: %v", room, err)
			}
		}
		second.mustJoinWith("old")
	})
}

// copyRoom gives a node without a client in reopenedRoom a copy of its definition, and disconnects it from the store.
func (n *virtualNode) copyRoom() {
	visitor := n.mustJoinWith("old")
	n.site.must(n.Fallback.Refresh(n.site.Context()))
	n.DB.Close()
	visitor.leave()
	n.site.pass(2 * time.Second)
}

func TestOutdatedCopyRestoresNoPassword(t *testing.T) {
	runVirtualSite(t, true, func(v *virtualSite) {
		owner, successor, third := startKeptCluster(v, bridge.Settings{})
		third.copyRoom()
		v.must(owner.call(http.MethodPost, "rooms/"+reopenedRoom+"/passwords", admin.Passwords{Password: new("new")}, nil))
		v.crash(owner)
		v.pass(virtualFailover)
		third.expectNewPassword()
		v.pass(reconcileTime)
		successor.expectNewPassword()
	})
}

func TestOutdatedCopyOpensNoDeletedRoom(t *testing.T) {
	runVirtualSite(t, true, func(v *virtualSite) {
		owner, successor, third := startKeptCluster(v, bridge.Settings{})
		third.copyRoom()
		v.must(owner.call(http.MethodDelete, "rooms/"+reopenedRoom, nil, nil))
		v.pass(time.Second)
		if _, err := third.joinWith("old"); err == nil || owner.runs(reopenedRoom) || successor.runs(reopenedRoom) {
			v.Errorf("the deleted room runs again; the join returned %v", err)
		}
	})
}

// The owner stores the operator's change, but crashes before the room learns of it.
func TestFailoverDuringOutageIsReconciled(t *testing.T) {
	failOver := func(v *virtualSite, change func(persist.Rooms) error) *virtualClient {
		owner, successor, third := startKeptCluster(v, bridge.Settings{})
		v.crash(third)
		v.pass(virtualFailover)
		guest := successor.mustJoinWith("old")
		v.pass(2 * time.Second)
		v.must(change(owner.DB.Rooms()))
		repair := v.interruptStore()
		v.crash(owner)
		v.pass(virtualFailover)
		if guest.gone || !successor.runs(reopenedRoom) {
			v.Fatal("the meeting has not continued during the outage")
		}
		repair()
		v.pass(reconcileTime)
		return guest
	}
	t.Run("password", func(t *testing.T) {
		runVirtualSite(t, true, func(v *virtualSite) {
			guest := failOver(v, func(rooms persist.Rooms) error {
				_, err := rooms.Change(v.Context(), reopenedRoom, func(r *persist.StoredRoom) error {
					r.Spec.Secrets = bridge.WithRoomPassword(nil, "new")
					return nil
				})
				return err
			})
			guest.node.expectNewPassword()
			if guest.gone {
				v.Error("the guest was disconnected")
			}
		})
	})
	t.Run("deletion", func(t *testing.T) {
		runVirtualSite(t, true, func(v *virtualSite) {
			guest := failOver(v, func(rooms persist.Rooms) error { return rooms.Delete(v.Context(), reopenedRoom) })
			if !guest.gone || guest.node.runs(reopenedRoom) {
				v.Error("the deleted room still runs")
			}
		})
	})
}
