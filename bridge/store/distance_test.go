package store_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// frequentUser has the records of storeFrequentUser. All contain "janette".
var frequentUser = store.Person{Mails: []string{"janette@example.org"}, Guests: []string{"janette as a guest"}}

// storeFrequentUser stores n records of each kind, and ten times as many captions.
func storeFrequentUser(t *testing.T, db *store.DB, n int) {
	const user = "test:janette"
	contact := persist.Contact{Name: "janette", Mail: frequentUser.Mails[0]}
	id := must(db.Accounts().LogIn(t.Context(), persist.Account{User: user, Profile: bridge.Profile{Mail: contact.Mail, MailVerified: true}}))(t).ID
	speaker, guest := bridge.NewParticipantID(), bridge.NewParticipantID()
	notes := []recording.Note{
		recording.NewAccountNote(bridge.Participant{ID: speaker, User: user}),
		{ID: "guest", Kind: recording.ChatNote, Participant: guest, Name: frequentUser.Guests[0]},
		{ID: "other", Kind: recording.ChatNote, Participant: bridge.NewParticipantID(), Text: "ben's note"},
	}
	for i := range 10 * n {
		notes = append(notes, recording.Note{ID: fmt.Sprint("caption", i), Kind: recording.CaptionNote, At: noon, Participant: speaker, Text: "janette speaks"})
	}
	var calls []history.Record
	var mails []persist.QueuedMail
	ok(t, db.Atomically(t.Context(), func(ctx context.Context) error {
		for i := range n {
			name := fmt.Sprint(i)
			own, attended := meeting("janette's meeting"), meeting("ben's meeting")
			own.Creator, own.Room.Creator, own.Room.Spec.Secrets = id, id, map[bridge.Role]bridge.Secret{bridge.Speaker: "sesame"}
			attended.Attendees, attended.Updated = append(attended.Attendees, persist.Attendee{Account: id, Contact: contact}), noon
			attended.Created = noon
			ok(t, db.Meetings().Create(ctx, own))
			ok(t, db.Meetings().Create(ctx, attended))
			must(db.Meetings().Favor(ctx, id, attended.ID, true))(t)
			ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: bridge.RoomID("janette-" + name)}, Creator: id}))
			ok(t, db.Invites().Create(ctx, persist.Invite{Code: persist.NewInviteCode(), Room: attended.Room.Spec.ID, Creator: id, Active: true}))
			ok(t, db.History().Append(ctx, bridge.RoomID(name), bridge.Said{ID: bridge.NewMessageID(), User: user, Text: "janette writes"}, 10))
			call := newCall("janette", 0)
			call.User = user
			calls = append(calls, call)
			mails = append(mails, persist.QueuedMail{ID: "to" + name, Mail: persist.Mail{To: contact, Subject: name}},
				persist.QueuedMail{ID: "about" + name, Mail: persist.Mail{
					To: persist.Contact{Mail: name + "@example.org"}, Topic: "topic", Subject: name, Calendar: "ATTENDEE:mailto:" + contact.Mail + "\r\n",
				}})
			notes = append(notes, recording.Note{ID: "turn" + name, Kind: recording.SpeakerNote, At: noon, Participant: speaker, Name: "janette"},
				recording.Note{ID: "renamed" + name, Kind: recording.ChatNote, At: noon, Participant: guest, Name: "janette renamed"},
				recording.Note{ID: "visit" + name, Kind: recording.ChatNote, Participant: bridge.NewParticipantID(), Name: frequentUser.Guests[0]})
		}
		return nil
	}))
	saveCalls(t, db, calls...)
	ok(t, db.Mails().Put(t.Context(), "", 0, mails, len(mails)))
	ok(t, db.Timelines().Update(t.Context(), createRecording(t, db, recording.Request{Room: "r", By: user}), nil, notes))
}

func expectFrequentUserErased(t *testing.T, db *store.DB, n int) {
	t.Helper()
	all := string(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(backUp(t, db))))(t)))(t))
	expectText(t, all, false, "janette")
	same(t, []int{strings.Count(all, "ben's meeting"), strings.Count(all, "ben's note"), strings.Count(all, `"speaker"`)}, []int{n, 1, n})
}

// maintainDistantStore runs each operation whose work grows with the data. With a round trip for each record, each would
// exceed its limit, and a transaction its timeout. db has the keys newKey and key, and the data of storeFrequentUser(200).
func maintainDistantStore(t *testing.T, db *store.DB, countRoundTrips func(func()) int) {
	const n = 200
	ctx := t.Context()
	expect := func(what string, limit int, f func()) {
		t.Helper()
		start, got := time.Now(), countRoundTrips(f)
		t.Logf("%s: %d round trips in %s", what, got, time.Since(start).Round(time.Second))
		if got > limit {
			t.Errorf("%s: more than %d round trips", what, limit)
		}
	}
	expect("export", 60, func() {
		same(t, strings.Count(string(must(json.Marshal(must(db.Export(ctx, frequentUser))(t)))(t)), "ben's meeting"), n)
	})
	expect("rotate the key", 190, func() { same(t, must(db.RotateKey(ctx, store.Rotation{Identity: identity}))(t).Readable, int64(n)) })
	expect("deactivate invites", 10, func() { ok(t, db.DeactivateInvites(ctx, persist.AccountOf("test:janette"), time.Now())) })
	var cancellations []persist.QueuedMail
	for i := range n / 2 {
		to := persist.Contact{Mail: fmt.Sprint(i, "@example.org")}
		cancellations = append(cancellations, persist.QueuedMail{ID: fmt.Sprint(i), Mail: persist.Mail{To: to, Topic: "topic", Cancels: true}})
	}
	expect("cancel queued invitations", 15, func() { ok(t, db.Mails().Put(ctx, "", 0, cancellations, 10*n)) })
	expect("erase", 500, func() {
		_, _, err := db.Erase(ctx, frequentUser)
		ok(t, err)
	})
	expectFrequentUserErased(t, db, n)
	expect("expire meetings", 80, func() { same(t, must(db.ExpireMeetings(ctx, noon.AddDate(0, 0, 1)))(t), int64(n)) })
}

func TestMaintenanceAtTheLongestRoundTrip(t *testing.T) {
	url := storetest.URL(t)
	synctest.Test(t, func(t *testing.T) {
		storeFrequentUser(t, open(t, url), 200)
		db, trips := openAs(t, url, newKey, key), 0
		ok(t, db.SimulateDistance(strings.TrimPrefix(url, "sqlite:"), func() {
			trips++
			time.Sleep(store.MaxRoundTrip) // virtual time
		}))
		maintainDistantStore(t, db, func(f func()) int {
			trips = 0
			f()
			return trips
		})
	})
}

// Each run is interrupted after three transactions, of which two are the same in every run.
func TestInterruptedErasureMakesProgress(t *testing.T) {
	url := storetest.URL(t)
	synctest.Test(t, func(t *testing.T) {
		const n = 30
		db, roundTrip := open(t, url), func() {}
		storeFrequentUser(t, db, n)
		ok(t, db.SimulateDistance(strings.TrimPrefix(url, "sqlite:"), func() { roundTrip() }))
		var revoked []bridge.UserID
		for run, isDone := 0, false; !isDone; run++ {
			if run > 50 {
				t.Fatal("the erasure makes no progress")
			}
			ctx, cancel := context.WithCancel(t.Context())
			before := db.CountCommits()
			roundTrip = func() {
				time.Sleep(store.MaxRoundTrip) // virtual time
				if db.CountCommits() >= before+3 {
					cancel()
				}
			}
			_, _, err := db.Erase(ctx, frequentUser, func(covered store.Person) error {
				revoked = append(revoked, covered.Users...)
				return nil
			})
			isDone, roundTrip = err == nil, func() {}
			cancel()
		}
		expectFrequentUserErased(t, db, n)
		same(t, len(revoked) > 0, true)
	})
}
