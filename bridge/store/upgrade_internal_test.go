package store

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A second copy of the bans of a user's room must not outlast the room's next write.
func TestWriteDeletesTheCopyOfBans(t *testing.T) {
	ctx, later := t.Context(), time.Now().Add(time.Hour)
	db, err := Open(ctx, Config{URL: "sqlite:" + t.TempDir() + "/db", Key: "a key that protects only this test"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	copied := bridge.Checkpoint{Spec: bridge.Spec{ID: "r", Stored: true}, Saved: time.Now(), Banned: []bridge.Ban{{User: "eve"}}}
	err = db.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		return checkpoints{DB: db}.put(ctx, tx, db.bansHash("r"), copied, later)
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := db.Rooms().Create(ctx, persist.StoredRoom{Spec: copied.Spec}); err != nil {
		t.Fatal(err)
	}
	rec, err := db.Checkpoints().Read(ctx, "r")
	if err != nil || !rec.HasBanned("eve") {
		t.Fatalf("the copy was not read: %+v, %v", rec, err)
	}
	epoch := rec.Epoch
	for _, step := range []struct {
		name   string
		rec    bridge.RoomRecord
		copies int
	}{
		{"a configured room of that name", bridge.RoomRecord{Keep: true}, 1},
		{"the user's room", bridge.RoomRecord{Checkpoint: &copied}, 0},
	} {
		step.rec.Epoch = epoch
		if epoch, err = db.Checkpoints().Replace(ctx, "r", step.rec, later); err != nil {
			t.Fatal(err)
		}
		var n int
		if err := db.read.QueryRowContext(ctx, `SELECT COUNT(*) FROM tickets WHERE hash = $1`, db.bansHash("r")).Scan(&n); err != nil || n != step.copies {
			t.Errorf("after a write of %s: %d copies, want %d (%v)", step.name, n, step.copies, err)
		}
	}
}

func TestUpgradeOfAttendances(t *testing.T) {
	const annID, benID = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"
	var ann, ben bridge.Visitor
	if err := errors.Join(ann.ID.UnmarshalText([]byte(annID)), ben.ID.UnmarshalText([]byte(benID))); err != nil {
		t.Fatal(err)
	}
	ofAnn, ofBen := `{"id":"`+annID+`"}`, `{"id":"`+benID+`"}`
	mutes := `"muted":[{"of":` + ofAnn + `,"audio":true},{"of":` + ofAnn + `,"source":1,"video":true},{"of":` + ofBen + `,"video":true},
		{"source":2,"audio":true}]`
	for name, c := range map[string]struct {
		stored string
		want   []bridge.Attendance
	}{
		"mutes":                    {mutes, []bridge.Attendance{{Visitor: ann, Mutes: 0b1001}, {Visitor: ben, Mutes: 0b0010}}},
		"mutes beside attendances": {mutes + `,"attendances":[{"mutes":1}]`, []bridge.Attendance{{Mutes: 1}}},
		"held camera": {
			`"attendances":[{},{"stay":{"camera_held":true}},{"stay":{"camera_held":true,"turned_off":1}}]`,
			[]bridge.Attendance{{}, {Stay: bridge.Stay{TurnedOff: 0b10}}, {Stay: bridge.Stay{TurnedOff: 0b11}}},
		},
		"sent to the waiting room": {
			`"sent_to_waiting":[{"user":"eve"},{"user":"max","at":5},{"from":"192.0.2.1/32"}]`,
			[]bridge.Attendance{{Visitor: bridge.Visitor{User: "eve"}, Decided: bridge.PersonalDecisions{SentBack: 1}}},
		},
	} {
		row, err := decodeCheckpoint("r", []byte("{"+c.stored+"}"))
		for i, a := range row.Attendances {
			if a.Visitor.User != "" && !a.Visitor.ID.IsZero() { // the ID is random
				row.Attendances[i].Visitor.ID = bridge.ParticipantID{}
			}
		}
		if err != nil || !reflect.DeepEqual(row.Attendances, c.want) {
			t.Errorf("%s: have %+v, %v\nwant %+v", name, row.Attendances, err, c.want)
		}
	}
}

func TestUpgradeOfRealms(t *testing.T) {
	for stored, want := range map[string]bridge.Realm{
		`{}`:                 "",
		`{"by_client":true}`: bridge.UnknownRealm,
		`{"by_client":true,"spec":{"invited":true}}`:                 bridge.TokenRealm,
		`{"by_client":true,"spec":{"invited":true,"realm":"guest"}}`: bridge.GuestRealm,
	} {
		if row, err := decodeCheckpoint("r", []byte(stored)); err != nil || row.Spec.Realm != want {
			t.Errorf("%s: have %q, %v; want %q", stored, row.Spec.Realm, err, want)
		}
	}
}

func TestUpgradeOfRooms(t *testing.T) {
	user, unlisted := persist.AccountOf("test:ann"), bridge.Settings{Unlisted: true, KeepChat: 1}
	for name, c := range map[string]struct {
		room    persist.StoredRoom
		consent string
		hides   bool
	}{
		"operator": {room: persist.StoredRoom{Spec: bridge.Spec{Settings: unlisted, Invited: true}}},
		"listed":   {room: persist.StoredRoom{Creator: user, Spec: bridge.Spec{Settings: bridge.Settings{KeepChat: 1}, Invited: true}}},
		"k3k":      {persist.StoredRoom{Creator: user, Spec: bridge.Spec{Settings: unlisted, Invited: true, EmptyTimeout: 1}}, bridge.ConsentAsk, false},
		"asn":      {persist.StoredRoom{Creator: user, Spec: bridge.Spec{Settings: bridge.Settings{Unlisted: true, Consent: "x"}, Invited: true}}, "x", false},
		"lobby":    {persist.StoredRoom{Creator: user, Spec: bridge.Spec{Settings: unlisted, Invited: true}}, bridge.ConsentAsk, true},
	} {
		r, err := (&roomScan{StoredRoom: c.room}).room(encrypter{})
		if err != nil || r.Spec.Consent != c.consent || r.Spec.HidesEarlierChat != c.hides {
			t.Errorf("%s: consent %q, hides earlier chat %t, %v", name, r.Spec.Consent, r.Spec.HidesEarlierChat, err)
		}
	}
}
