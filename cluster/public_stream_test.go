package cluster_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
)

// streamedRoom belongs to the first node. Ann, Ben and Cem are on the second one. Ann has agreed, and Ben has objected.
type streamedRoom struct {
	*testCluster
	room                  bridge.RoomID
	ann, ben, cem, stream *testClient
}

func withStreamedRoom(t *testing.T, serviceNode int, f func(*testing.T, *streamedRoom)) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		r := &streamedRoom{testCluster: c, room: c.roomOf(c.Nodes[0])}
		enter := func(name string) *testClient {
			d := c.join(c.Nodes[1], bridge.JoinRequest{Room: r.room, Name: name, Grant: bridge.Grant{Role: bridge.Moderator}})
			d.must(bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}})
			return d
		}
		r.ann, r.ben, r.cem = enter("ann"), enter("ben"), enter("cem")
		r.startStream(serviceNode)
		r.wait(time.Second)
		r.ann.must(bridge.ConfirmStreamNotice{Stream: r.ann.view.Room.StreamID()})
		r.ben.must(bridge.ConfirmStreamNotice{Stream: r.ben.view.Room.StreamID()})
		r.ann.must(bridge.SetConsent{Consent: yes})
		r.ben.must(bridge.SetConsent{Consent: no})
		r.wait(2 * bridge.StreamDelay)
		r.expectShown(r.ann)
		f(t, r)
	})
}

func (r *streamedRoom) startStream(node int) {
	r.stream = r.join(r.Nodes[node], bridgetest.StreamRequest(r.room, bridge.StreamOnly))
	r.stream.must(bridge.Record{On: true})
}

func (r *streamedRoom) wait(d time.Duration) {
	time.Sleep(d) // virtual time
	r.readEvents()
}

func (r *streamedRoom) expectShown(want ...*testClient) {
	r.t.Helper()
	for _, d := range []*testClient{r.ann, r.ben, r.cem} {
		isShown := slices.ContainsFunc(r.stream.view.Publications, func(p bridge.Publication) bool { return p.Owner == d.At.Self.ID })
		if room := d.view.Room; isShown != slices.Contains(want, d) || !room.IsStreamed() || room.IsRecorded() {
			r.t.Errorf("%s is shown: %v; its room is streamed: %v, and recorded: %v", d.name, isShown, room.IsStreamed(), room.IsRecorded())
		}
	}
}

func TestStreamSurvivesFailover(t *testing.T) {
	for name, serviceNode := range map[string]int{"the service survives": 2, "a successor follows": 0} {
		t.Run(name, func(t *testing.T) {
			withStreamedRoom(t, serviceNode, func(t *testing.T, r *streamedRoom) {
				id := r.ann.view.Room.StreamID()
				r.cem.must(bridge.ConfirmStreamNotice{Stream: id}) // its delay is running
				r.cem.must(bridge.SetConsent{Consent: yes})
				r.Kill(r.Nodes[0])
				if r.wait(10 * time.Second); serviceNode == 0 {
					r.startStream(2)
				}
				r.wait(20 * time.Second)
				if r.expectShown(r.ann, r.cem); r.ann.view.Room.StreamID() != id || slices.ContainsFunc(r.ann.events, isRecordingStop) {
					t.Errorf("the stream was interrupted: %v", r.ann.events)
				}
			})
		})
	}
}

func TestObjectionToStreamSurvivesMerge(t *testing.T) {
	withStreamedRoom(t, 0, func(_ *testing.T, r *streamedRoom) {
		r.Net.Split([]*clustertest.Host{r.Nodes[0].Machine}, []*clustertest.Host{r.Nodes[1].Machine, r.Nodes[2].Machine})
		r.wait(10 * time.Second)
		r.ann.must(bridge.SetConsent{Consent: no})
		r.Net.Heal()
		r.wait(time.Minute)
		for _, d := range []*testClient{r.ann, r.ben} {
			d.must(bridge.ConfirmStreamNotice{Stream: d.view.Room.StreamID()})
		}
		r.wait(time.Minute)
		r.expectShown()
	})
}
