package store_test

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
)

func createRecording(t *testing.T, db *store.DB, req recording.Request) bridge.UUID {
	t.Helper()
	r := recording.Recording{Request: req, ID: bridge.NewUUID(), State: recording.Complete, Created: time.Now(), Updated: time.Now()}
	ok(t, db.Recordings().Create(t.Context(), recording.Entry{Recording: r}))
	return r.ID
}

func TestTimelines(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, s, guest := t.Context(), db.Timelines(), bridge.NewParticipantID()
		notes := []recording.Note{
			{ID: "a", Kind: recording.ChatNote, User: "file:ann", Text: "\x00"},
			{ID: "b", Kind: recording.ChatNote, User: "file:ben"},
			{ID: "c", Kind: recording.CaptionNote, Participant: guest},
			{ID: "d", Kind: recording.SpanNote},
			{ID: "e", Kind: recording.SpeakerNote},
		}
		list := func(id bridge.UUID) (ids string) {
			for _, n := range must(s.List(ctx, id))(t) {
				ids += n.ID
			}
			return ids
		}
		var ids [3]bridge.UUID
		for i := range ids {
			ids[i] = createRecording(t, db, recording.Request{Room: "r"})
			ok(t, s.Update(ctx, ids[i], nil, append(notes, notes...)))
		}
		ok(t, s.Update(ctx, ids[0], []recording.NoteFilter{{User: "file:ben"}, {Participant: guest}, {Kind: recording.SpanNote}}, nil))
		same(t, list(ids[0]), "ae")
		_, _, err := db.Erase(ctx, store.Person{Users: []bridge.UserID{"file:ann"}})
		ok(t, err)

		must(db.Recordings().Change(ctx, ids[0], func(e *recording.Entry) error { e.Deleted = true; return nil }))(t)
		fails(t, bridge.NotFound, s.Update(ctx, ids[0], nil, notes))
		ok(t, db.Recordings().Remove(ctx, ids[1]))
		same(t, []string{list(ids[0]), list(ids[1]), list(ids[2])}, []string{"", "", "bcde"})
		must(db.Recordings().Expire(ctx, time.Now().Add(time.Hour)))(t)
		same(t, list(ids[2]), "")
	})
}

func TestRecordingsOfAccount(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx := t.Context()
		count := func(user bridge.UserID, id bridge.UUID) int {
			_, total, err := db.Recordings().List(ctx, recording.Filter{Account: user, ID: id})
			return must(total, err)(t)
		}
		earlier := createRecording(t, db, recording.Request{Room: "r"})
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "r"}, Creator: persist.AccountOf("file:ann")}))
		byBen := createRecording(t, db, recording.Request{Room: "r", By: "file:ben"})
		createRecording(t, db, recording.Request{Room: "breakout*x", Parent: "r", Group: "nkmedia/session"})
		ok(t, db.Rooms().Delete(ctx, "r"))
		var all bridge.UUID
		same(t, []int{count("file:ann", all), count("file:ann", byBen), count("file:ann", earlier), count("file:cem", all)}, []int{2, 1, 0, 0})
		_, _, err := db.Erase(ctx, store.Person{Users: []bridge.UserID{"file:ann"}})
		ok(t, err)
		same(t, []int{count("file:ann", all), count("file:ben", all)}, []int{0, 1})
	})
}

func TestSpeakerNamesAreErased(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, s := t.Context(), db.Timelines()
		var accounts, turns []recording.Note
		for i, p := range []bridge.Participant{{Name: "Ann", User: "file:ann"}, {Name: "Ben", User: "file:ben"}, {Name: "Ben"}, {Name: "Cem"}} {
			if p.ID = bridge.NewParticipantID(); p.User != "" {
				accounts = append(accounts, recording.NewAccountNote(p))
			}
			turns = append(turns, recording.Note{ID: string(rune('a' + i)), Kind: recording.SpeakerNote, Participant: p.ID, Name: p.Name})
		}
		compose := func(id bridge.UUID) {
			ok(t, s.Update(ctx, id, []recording.NoteFilter{{Kind: recording.SpeakerNote}}, turns))
		}
		expectErased := func(id bridge.UUID) {
			t.Helper()
			var names []string
			for _, n := range must(s.List(ctx, id))(t) {
				names = append(names, n.Name)
			}
			same(t, names, []string{"", "Ben", "", "Cem"})
		}
		done, running := createRecording(t, db, recording.Request{Room: "r"}), createRecording(t, db, recording.Request{Room: "r"})
		ok(t, s.Update(ctx, done, nil, accounts))
		ok(t, s.Update(ctx, done, []recording.NoteFilter{{User: "file:ann"}}, nil)) // an objection
		ok(t, s.Update(ctx, done, nil, []recording.Note{{ID: "x", Kind: recording.ChatNote, Participant: turns[2].Participant, Name: "renamed"}}))
		compose(done)
		_, _, err := db.Erase(ctx, store.Person{Users: []bridge.UserID{"file:ann"}, Guests: []string{"ben"}})
		ok(t, err)
		expectErased(done)

		ok(t, s.Update(ctx, running, nil, append(accounts, recording.Note{ID: "late", Kind: recording.ChatNote, User: "file:ann"})))
		compose(running)
		expectErased(running)

		ok(t, db.OnAll(ctx, `DELETE FROM erasures`)) // as after a day
		compose(done)
		expectErased(done)
	})
}

func TestRecordingsOfCoHost(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, ann := t.Context(), persist.AccountOf("file:ann")
		m := persist.Meeting{ID: persist.NewMeetingID(), Creator: ann, Room: persist.StoredRoom{Spec: bridge.Spec{ID: "r"}, Creator: ann}}
		m.Timeless = true
		m.Attendees = []persist.Attendee{
			{Account: persist.AccountOf("file:ben"), Role: bridge.Moderator},
			{Account: persist.AccountOf("file:cleo"), Role: bridge.Speaker},
		}
		ok(t, db.Meetings().Create(ctx, m))
		for user, want := range map[bridge.UserID][2]int{"file:ben": {3, 3}, "file:cleo": {1, 3}, "file:dan": {1, 1}} {
			createRecording(t, db, recording.Request{Room: "without owner", By: user})
			createRecording(t, db, recording.Request{Room: "r", By: user})
			createRecording(t, db, recording.Request{Room: "breakout*x", Parent: "r", Group: "r", By: user})
			for i, asInvitee := range []bool{false, true} {
				_, total, err := db.Recordings().List(ctx, recording.Filter{Account: user, AsInvitee: asInvitee})
				same(t, must(total, err)(t), want[i])
			}
		}
	})
}
