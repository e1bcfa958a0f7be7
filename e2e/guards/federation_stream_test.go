//go:build long

package guards

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/livekit/guest"
)

// streamAt streams the room at a site. showsPiet reports whether the stream gets Piet, who is the only publisher.
func (m meeting) streamAt(at site) (stream *bridge.Session, showsPiet func() bool) {
	stream, err := at.node.Internals().Rooms.Join(m.ctx, bridgetest.StreamRequest(bridge.RoomID(m.room), bridge.StreamOnly))
	m.must(err)
	m.must(stream.Do(m.ctx, bridge.Record{On: true}))
	shown := false
	return stream, func() bool {
		events, err := stream.Drain(m.ctx)
		m.must(err)
		for _, e := range events {
			switch e.(type) {
			case bridge.Published:
				shown = true
			case bridge.Unpublished:
				shown = false
			}
		}
		return shown
	}
}

func TestFederatedStream(t *testing.T) {
	far := startSite(t)
	near := startSite(t, far)
	for direction, sites := range map[string][2]site{"import": {near, far}, "export": {far, near}} {
		t.Run(direction, func(t *testing.T) {
			t.Parallel()
			m, home, other := newMeeting(t), sites[0], sites[1]
			winnie, piet := m.open(home, other)
			m.must(piet.Publish(guest.Microphone))
			m.hears(winnie, "Piet")
			started := time.Now()
			stream, showsPiet := m.streamAt(home)
			if home == near {
				m.readsPart(piet, "The other server is streaming this meeting to the public without you")
				piet.Say(bridge.ChatConsentYes)
			}
			m.readsPart(piet, "to the public, including you")
			if m.until("Piet in the stream", showsPiet); time.Since(started) < bridge.StreamDelay {
				t.Error("Piet has appeared before the delay")
			}
			piet.Say(bridge.ChatConsentNo)
			m.until("Piet's objection", func() bool { return !showsPiet() })
			piet.Say(bridge.ChatConsentYes)
			m.until("Piet's consent", showsPiet)

			at, err := bridge.ReadRoom(m.ctx, home.node.Internals().Rooms, bridge.RoomID(m.room), "test")
			if m.must(err); slices.ContainsFunc(at.Participants, func(p bridge.Participant) bool { return p.Consent == bridge.ConsentYes }) {
				t.Error("a yes to the stream counts for a recording")
			}
			m.must(stream.Leave(m.ctx, bridge.ByWish))
			m.readsPart(piet, "has ended")
			if countChat(piet, recordedNotice)+countChat(piet, omittedNotice) > 0 {
				t.Error("the stream was announced as a recording")
			}
		})
	}
}
