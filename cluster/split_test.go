package cluster_test

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
)

// After a partition heals, each participant receives once the messages sent on the other side since it joined,
// even in a room without chat history. It learns of each author first.
func TestChatIsMergedAfterPartition(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		people := map[string]*bridge.Session{}
		heard := map[string][]string{}
		join := func(n int, name string) {
			t.Helper()
			s, err := c.Nodes[n].Join(t.Context(), bridge.JoinRequest{Room: room, Name: name, Create: &bridge.Spec{}})
			if err != nil {
				t.Fatal(err)
			}
			people[name] = s
		}
		say := func(name, text string) {
			t.Helper()
			if err := people[name].Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: text}); err != nil {
				t.Fatal(err)
			}
		}
		join(0, "ann")
		join(1, "ben")
		time.Sleep(time.Second) // in a synctest bubble
		say("ann", "before")
		c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine})
		time.Sleep(20 * time.Second) // in a synctest bubble
		say("ann", "here")
		say("ben", "there")
		time.Sleep(time.Second) // in a synctest bubble
		join(0, "cem")
		say("cem", "late")
		c.Net.Heal()
		time.Sleep(time.Minute) // in a synctest bubble
		for name, s := range people {
			events, err := s.Drain(t.Context())
			if err != nil {
				t.Errorf("%s was disconnected: %v", name, err)
			}
			heard[name] = chatTextsAfterJoins(t, events)
		}
		for name, want := range map[string][]string{"ann": {"before", "here", "late", "there"}, "ben": {"before", "here", "late", "there"}, "cem": {"late"}} {
			if !slices.Equal(heard[name], want) {
				t.Errorf("%s received %q, want %q", name, heard[name], want)
			}
		}
	})
}

// chatTextsAfterJoins returns the chat texts among events, sorted. It fails the test if a message precedes its
// author's Joined event, because clients would show it without a name.
func chatTextsAfterJoins(t *testing.T, events []bridge.Event) (texts []string) {
	t.Helper()
	last := map[bridge.ParticipantID]string{}
	for _, e := range events {
		switch e := e.(type) {
		case bridge.Said:
			texts, last[e.From] = append(texts, e.Text), e.Text
		case bridge.Left:
			delete(last, e.P.ID)
		case bridge.Joined:
			if text, ok := last[e.P.ID]; ok {
				t.Errorf("%q came before its author %s", text, e.P.Name)
			}
		}
	}
	slices.Sort(texts)
	return texts
}

// A room that was opened twice, because its home node lost the owner's entry, is merged.
func TestDuplicateRoomIsMerged(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		room := c.roomOf(c.Nodes[0])
		if err := c.Nodes[1].Local.Create(t.Context(), bridge.Spec{ID: room, Settings: bridge.Settings{KeepChat: 100}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second) // in a synctest bubble
		c.join(c.Nodes[1], bridge.JoinRequest{Room: room, Name: "ann"})
		time.Sleep(time.Minute) // in a synctest bubble
		c.Nodes[0].ForgetHomes()
		c.join(c.Nodes[0], bridge.JoinRequest{Room: room, Name: "ben"})
		if !slices.Contains(c.Nodes[0].Local.Rooms(), room) {
			t.Fatal("the room was not opened twice")
		}
		owner := c.waitForOwner(room, 15*time.Second, c.Nodes...)
		time.Sleep(time.Second) // in a synctest bubble
		if info, err := owner.Local.Lookup(t.Context(), room); err != nil || info.Members != 2 {
			t.Errorf("%d of 2 are in the room: %v", info.Members, err)
		}
	})
}
