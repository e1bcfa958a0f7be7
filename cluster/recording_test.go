package cluster_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

// Recorders and consent survive the loss of the room's owner, and clients see no interruption. A recording whose
// recorders are all lost stops.
func TestFailoverKeepsRecordersAndConsent(t *testing.T) {
	for name, survivors := range map[string]int{"two recorders remain": 2, "no recorder remains": 0} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) {
				room := c.roomOf(c.Nodes[0])
				join := func(n int, kind bridge.Kind) *testClient {
					return c.join(c.Nodes[n], bridge.JoinRequest{Room: room, Create: &bridge.Spec{}, Kind: kind, Grant: bridge.Grant{Role: bridge.Moderator}})
				}
				ann := join(1, bridge.Person)
				var recorders []*testClient
				for n := range survivors + 1 {
					recorders = append(recorders, join(n, bridge.Recorder))
					recorders[n].must(bridge.Record{On: true})
				}
				ann.must(bridge.SetConsent{Consent: bridge.ConsentYes})
				c.readEvents()
				c.Kill(c.Nodes[0])
				time.Sleep(20 * time.Second) // in a synctest bubble
				for _, recorder := range recorders[1:] {
					c.readEvents()
					if slices.ContainsFunc(ann.events, isRecordingStop) || ann.view.Self.Consent != bridge.ConsentYes {
						t.Fatalf("the recording or the consent has ended while a recorder remains: %v", ann.events)
					}
					recorder.must(bridge.Record{})
				}
				c.readEvents()
				if ann.view.Room.Recording || ann.view.Self.Consent != bridge.ConsentUnknown {
					t.Errorf("without a recorder, recording is %v and consent is %v", ann.view.Room.Recording, ann.view.Self.Consent)
				}
			})
		})
	}
}

func isRecordingStop(e bridge.Event) bool {
	r, ok := e.(bridge.Recording)
	return ok && !r.On
}

func TestRoomWaitsForSuccessorOfLostRecorder(t *testing.T) {
	for name, lost := range map[string]int{"on the owner": 0, "on an edge": 2} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 4, func(t *testing.T, c *testCluster) {
				room := c.roomOf(c.Nodes[0])
				join := func(n int, kind bridge.Kind) *testClient {
					return c.join(c.Nodes[n], bridge.JoinRequest{Room: room, Create: &bridge.Spec{}, Kind: kind, Grant: bridge.Grant{Role: bridge.Moderator}})
				}
				ann := join(1, bridge.Person)
				join(lost, bridge.Recorder).must(bridge.Record{On: true})
				ann.must(bridge.SetConsent{Consent: bridge.ConsentYes})
				c.readEvents()
				c.Kill(c.Nodes[lost])
				time.Sleep(10 * time.Second) // virtual time
				join(3, bridge.Recorder).must(bridge.Record{On: true})
				if c.readEvents(); slices.ContainsFunc(ann.events, isRecordingStop) || ann.view.Self.Consent != bridge.ConsentYes {
					t.Fatalf("the recording or the consent has ended: %v", ann.events)
				}
				c.Kill(c.Nodes[3])
				time.Sleep(25 * time.Second) // virtual time
				if c.readEvents(); ann.view.Room.Recording {
					t.Error("the room is still recorded without a successor")
				}
			})
		})
	}
}
