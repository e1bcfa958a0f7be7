package bridge_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func TestResultIsDerivedFromTheStoredPoll(t *testing.T) {
	inAttendedRoom(t, "restart", func(r *attendedRoom) {
		poll := lunchPoll()
		r.do(r.host, poll, bridge.StopPoll{Poll: poll.ID})
		after(2 * time.Second)
		r.store = r.store.afterCrash()
		stored := *r.store.saved.Checkpoint
		stored.Meeting.Results = bridge.Decision[*bridge.PollResults]{}
		r.store.saved.Checkpoint = &stored
		r.restart()
		equal(r.T, "results", len(r.host.ReadableResults(r.host.At.Activities.Results)), 1)
	})
}

func TestRealmIdentifiesTheStoredDefinition(t *testing.T) {
	defined := bridge.Spec{ID: "room", Realm: "account:ann", Settings: bridge.Settings{Title: "defined"}}
	for realm, want := range map[bridge.Realm]string{defined.Realm: "defined", bridge.GuestRealm: ""} {
		l := newLocal(t, bridge.LocalConfig{Checkpoints: &memoryCheckpoints{saved: bridge.RoomRecord{Definition: &defined}}})
		expectCode(t, l.Create(t.Context(), bridge.Spec{ID: "room", Realm: realm}), 0)
		info, err := l.Lookup(t.Context(), "room")
		expectCode(t, err, 0)
		equal(t, "title", info.Title, want)
	}
}
