package store_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
)

func TestRecordings(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, s := t.Context(), db.Recordings()
		entry := func(key, location string) (e recording.Entry) {
			e.ID, e.Room, e.Group, e.Key, e.Location, e.By, e.ByName = bridge.NewUUID(), "r", "g", key, location, "file:ann", "Ann"
			e.State, e.Created, e.Holder, e.Lease, e.Volume = recording.Active, time.Now(), "me", time.Hour, "v"
			return e
		}
		first := entry("k", "a")
		ok(t, s.Create(ctx, first))
		fails(t, bridge.Exists, s.Create(ctx, entry("k", "b")))
		fails(t, bridge.Exists, s.Create(ctx, entry("", "a")))
		if held := must(s.Renew(ctx, "me", 0))(t); len(held) != 1 || must(s.Pending(ctx, "other"))(t)[0].Lease != 0 {
			t.Errorf("renewed %v", held)
		}
		must(s.Change(ctx, first.ID, func(e *recording.Entry) error {
			e.State, e.Files = recording.Complete, []recording.File{{Name: "a"}}
			return nil
		}))(t)
		second := entry("k", "b")
		ok(t, s.Create(ctx, second))
		for f, want := range map[recording.Filter]int{
			{}: 2, {Room: "r", Group: "g", Offset: 5}: 2, {Key: "k"}: 1, {Unfinished: true}: 1, {WithFiles: true}: 1, {Dialect: "d"}: 0, {Room: "\x00"}: 0,
		} {
			if _, total, err := s.List(ctx, f); total != want || err != nil {
				t.Errorf("%+v: %d, %v", f, total, err)
			}
		}
		if must(s.Latest(ctx, "r", "k"))(t).ID != second.ID || must(s.Expire(ctx, time.Now()))(t) != 1 || !must(s.Get(ctx, first.ID))(t).Deleted {
			t.Error("the finished recording has not expired")
		}
		if len(must(s.Pending(ctx, "v"))(t)) != 2 || len(must(s.Pending(ctx, "other"))(t)) != 1 {
			t.Error("a deletion is pending for the wrong volume")
		}

		ann := store.Person{Users: []bridge.UserID{"file:ann"}}
		if data := must(json.Marshal(must(db.Export(ctx, ann))(t)))(t); !strings.Contains(string(data), second.ID.String()) {
			t.Errorf("export: %s", data)
		}
		_, _, err := db.Erase(ctx, ann)
		ok(t, err)
		e := must(s.Change(ctx, second.ID, func(e *recording.Entry) error {
			*e = second
			return nil
		}))(t)
		if e.By != "" || must(s.Get(ctx, second.ID))(t).ByName != "" {
			t.Errorf("after the erasure: %+v", e)
		}
	})
}

func TestPostponedRecordings(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, s := t.Context(), db.Recordings()
		for _, e := range []recording.Entry{
			{Volume: "v"}, {Volume: "other"}, {Awaits: recording.AwaitsFFmpeg}, {Volume: "v", Holder: "me", Lease: time.Hour},
		} {
			e.ID, e.State, e.RetryAt = bridge.NewUUID(), recording.Failed, time.Now()
			ok(t, s.Create(ctx, e))
		}
		without, with := must(s.Postponed(ctx, "v", false))(t), must(s.Postponed(ctx, "v", true))(t)
		if len(without) != 1 || len(with) != 2 || len(must(s.Pending(ctx, "v"))(t)) != 0 {
			t.Errorf("%d entries without FFmpeg, %d with it", len(without), len(with))
		}
		if must(s.Expire(ctx, time.Now()))(t) != 3 || len(must(s.Renew(ctx, "me", time.Hour))(t)) != 1 {
			t.Error("all entries must expire, except the one in progress")
		}
	})
}

func TestConsentRuleOfRoomsFromOlderVersions(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ann := account(t, db, "ann")
		for id, c := range map[bridge.RoomID]struct {
			creator  persist.AccountID
			settings bridge.Settings
			want     string
		}{
			"k3k":      {ann, bridge.Settings{Unlisted: true}, bridge.ConsentAsk},
			"explicit": {ann, bridge.Settings{Unlisted: true, Consent: bridge.ConsentNotice}, bridge.ConsentNotice},
			"asn":      {creator: ann},
			"operator": {settings: bridge.Settings{Unlisted: true}},
		} {
			ok(t, db.Rooms().Create(t.Context(), persist.StoredRoom{Creator: c.creator, Spec: bridge.Spec{ID: id, Settings: c.settings}}))
			if got := must(db.Rooms().Get(t.Context(), id))(t).Spec.Consent; got != c.want {
				t.Errorf("%s: the rule is %q, want %q", id, got, c.want)
			}
		}
	})
}
