package store

import (
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge"
)

// The chat of a room without Keep is stored for one meeting, apart from that of a configured room of its name.
func TestMeetingChat(t *testing.T) {
	ctx := t.Context()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	db, err := Open(ctx, Config{URL: "sqlite:" + filepath.Join(t.TempDir(), "db"), Key: "0123456789abcdef"})
	ok(err)
	defer db.Close()
	const own, abandoned = bridge.MeetingChat + "r", bridge.MeetingChat + "abandoned"
	for _, name := range []bridge.RoomID{"r", own, abandoned} {
		ok(db.History().Append(ctx, name, bridge.Said{ID: bridge.NewMessageID(), Text: "earlier", At: time.Now().Add(-2 * meetingChatLife)}, 10))
	}
	for restarts := range 3 {
		rooms := bridge.NewLocal(bridge.LocalConfig{History: db.History(), Checkpoints: db.Checkpoints()})
		spec := &bridge.Spec{ID: "r", Settings: bridge.Settings{KeepChat: 10}}
		ann, err := rooms.Join(ctx, bridge.JoinRequest{Room: "r", Name: "Ann", Create: spec, Grant: bridge.Grant{Role: bridge.Moderator}})
		if ok(err); len(ann.At.Chat) != restarts {
			t.Errorf("after %d restarts: %+v", restarts, ann.At.Chat)
		}
		ok(ann.Do(ctx, bridge.Say{ID: bridge.NewMessageID(), Text: "hello"}))
		if restarts == 2 {
			ok(ann.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd}))
		}
		ok(rooms.Close(ctx))
		ok(db.ExpireMeetingChats(ctx))
		if names, err := db.ListConfiguredNames(ctx); len(names) != 1 {
			t.Errorf("configured names %q, %v", names, err)
		}
	}
	for name, want := range map[bridge.RoomID]int{"r": 1, own: 0, abandoned: 0} {
		if found, err := db.History().Last(ctx, name, 10); len(found) != want || err != nil {
			t.Errorf("%q has %+v, %v", name, found, err)
		}
	}
}
