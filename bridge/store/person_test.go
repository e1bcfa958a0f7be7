package store_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
)

// Every value of the erased person contains "jane", and no other value does.
func TestExportAndErase(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx := open(t, url), t.Context()
		// A shorter name would occur by chance in encrypted values.
		contact := persist.Contact{Name: "janette doe", Mail: "Janette@example.org"}
		janette := must(db.Accounts().LogIn(ctx, persist.Account{User: "test:janette", Name: "janette", Profile: bridge.Profile{Mail: contact.Mail, MailVerified: true}}))(t).ID
		own, other := meeting("janette's meeting"), meeting("ben's meeting")
		own.Creator, own.Room.Creator, own.Room.Spec.Secrets = janette, janette, map[bridge.Role]bridge.Secret{bridge.Speaker: "sesame"}
		other.Organizer, other.UpdatedBy = contact, janette
		other.Attrs = map[string]string{"asn/people": `{"janette@example.org janette doe":{"phone":"janette's phone"},"b@example.org ":{"phone":"ben's phone"}}`}
		attended := meeting("attended")
		attended.Attendees = append(attended.Attendees, persist.Attendee{Contact: contact}, persist.Attendee{Account: janette})
		for _, m := range []persist.Meeting{own, other, attended} {
			ok(t, db.Meetings().Create(ctx, m))
			must(db.Meetings().Favor(ctx, janette, m.ID, true))(t)
		}
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "janette's room"}, Creator: janette}))
		ok(t, putStreamingTargets(t, db, "janette's room", newStreamingTarget("janette's channel")))
		code := persist.NewInviteCode()
		ok(t, db.Invites().Create(ctx, persist.Invite{Code: code, Room: other.Room.Spec.ID, Creator: janette, UpdatedBy: janette}))
		for user, text := range map[bridge.UserID]string{"test:janette": "janette's line", "test:ben": "ben's line", "": "a guest's line"} {
			ok(t, db.History().Append(ctx, "hall", bridge.Said{ID: bridge.NewMessageID(), User: user, Text: text}, 10))
		}
		ok(t, db.Mails().Put(ctx, "", 0, append(letters("ben", 0, 1), persist.QueuedMail{ID: "x", Mail: persist.Mail{To: contact, Subject: "for janette"}}), 10))
		toBen := persist.Contact{Mail: "b@example.org"}
		ok(t, db.Mails().Put(ctx, "", 0, []persist.QueuedMail{
			{ID: "y", Mail: persist.Mail{To: toBen, ReplyTo: contact, Text: "Organizer: janette doe"}},
			{ID: "z", Mail: persist.Mail{To: toBen, Calendar: "ATTENDEE;CN=janette doe:mailto:Ja\r\n nette@example.org\r\nATTENDEE;CN=ben's entry:mailto:b@example.org\r\n"}},
		}, 10))
		queueWebhook(t, db, "hall", 10, persist.WebhookMessage{Type: "janette joined", Body: []byte("janette"), Users: []bridge.UserID{"test:ben", "test:janette"}},
			persist.WebhookMessage{Body: []byte("ben's event"), Users: []bridge.UserID{"test:ben"}})

		exported := string(must(json.Marshal(must(db.Export(ctx, store.Person{Users: []bridge.UserID{"test:janette"}}))(t)))(t))
		expectText(t, exported, true, "janette's meeting", "attended", "janette's phone", "janette's room", "janette's line", "for janette", "janette doe", "janette joined")
		expectText(t, exported, true, "janette's channel")
		expectText(t, exported, false, "ben's phone", "ben's line", "guest's", "sesame", code.String(), "a@example.org")

		covered, _, err := db.Erase(ctx, store.Person{Mails: []string{"JANETTE@example.org"}})
		same(t, must(covered, err)(t).Users, []bridge.UserID{"test:janette"})
		ok(t, db.Scrub(ctx))
		all := strings.ToLower(string(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(backUp(t, db))))(t)))(t)))
		expectText(t, all, true, "ben's meeting", "attended", "ben's phone", "ben's line", "guest's", code.String(), "come.", "ben's event", "ben's entry")
		if path, is := strings.CutPrefix(url, "sqlite:"); is {
			expectText(t, string(must(os.ReadFile(path))(t))+string(must(os.ReadFile(path+"-wal"))(t)), false, "janette")
		}
		expectText(t, all, false, "janette")
		same(t, strings.Count(all, janette.String()), 1) // in the list of erasures
		same(t, must(db.Erasures(ctx))(t)[janette].IsZero(), false)
		expectNoPartialWrites(t, db)
	})
}

func expectText(t *testing.T, text string, want bool, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) != want {
			t.Errorf("contains %q: got %t in\n%.3000q", part, !want, text)
		}
	}
}

func TestUnverifiedAddressIsNotThePersons(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		account(t, db, "a")
		ok(t, db.Meetings().Create(t.Context(), meeting("with a@example.org")))
		_, counts, err := db.Erase(t.Context(), store.Person{Users: []bridge.UserID{"test:a"}})
		same(t, must(counts, err)(t), store.Counts{{Table: "accounts", Records: 1}})
	})
}

func TestOperatorsAddressIsThePersons(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, owner := t.Context(), persist.AccountOf("file:ann")
		logIn := func(user bridge.UserID, verified bool) persist.AccountID {
			return must(db.Accounts().LogIn(ctx, persist.Account{User: user, Profile: bridge.Profile{Mail: "jo@example.org", MailVerified: verified}}))(t).ID
		}
		logIn("oidc:test/mallory", false)
		jo := logIn("file:jo", false)
		same(t, must(db.Accounts().ByMail(ctx, "jo@example.org"))(t).ID, jo)

		m := persist.Meeting{ID: persist.NewMeetingID(), Creator: owner, Room: persist.StoredRoom{Spec: bridge.Spec{ID: "r"}, Creator: owner}}
		m.Timeless, m.Attendees = true, []persist.Attendee{{Contact: persist.Contact{Mail: "jo@example.org"}, Role: bridge.Moderator}}
		ok(t, db.Meetings().Create(ctx, m))
		for user, want := range map[bridge.UserID]int{"file:jo": 1, "oidc:test/mallory": 0} {
			createRecording(t, db, recording.Request{Room: "r", By: user})
			_, total, err := db.Recordings().List(ctx, recording.Filter{Account: user})
			same(t, must(total, err)(t), want)
		}

		preferred := logIn("oidc:test/jo", true)
		same(t, must(db.Accounts().ByMail(ctx, "jo@example.org"))(t).ID, preferred)

		retired := store.Person{Users: []bridge.UserID{"file:jo"}} // its erasure must spare the provider's account
		same(t, must(db.Export(ctx, retired))(t)["person"].(store.Person).Users, retired.Users)
	})
}

func TestExpiry(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, cutoff := t.Context(), noon.Add(48*time.Hour)
		later, daily := persist.Moment{At: cutoff.Add(time.Hour)}, []string{"RRULE:FREQ=DAILY"}
		timeless := func(m *persist.Meeting) { m.Timeless, m.Starts, m.Ends = true, persist.Moment{}, persist.Moment{} }
		ids := map[string]persist.MeetingID{}
		for title, edit := range map[string]func(*persist.Meeting){
			"gone: past":      func(*persist.Meeting) {},
			"gone: cancelled": func(m *persist.Meeting) { m.Cancelled = true },
			"gone: series":    func(m *persist.Meeting) { m.Recurrence, m.LastEnds = daily, noon.Add(time.Hour) },
			"gone: ad hoc":    func(m *persist.Meeting) { timeless(m); m.Adhoc = true },
			"timeless":        timeless,
			"endless":         func(m *persist.Meeting) { m.Recurrence = daily },
			"running":         func(m *persist.Meeting) { m.Ends = later },
			"edited":          func(m *persist.Meeting) { m.Updated = later.At },
			"postponed":       func(m *persist.Meeting) { m.Recurrence, m.LastEnds = daily, noon.Add(time.Hour) },
		} {
			m := meeting(title)
			m.Created = noon
			edit(&m)
			ids[title] = m.ID
			ok(t, db.Meetings().Create(ctx, m))
		}
		moved := meeting("occurrence")
		moved.Series, moved.Ends = ids["postponed"], later
		ok(t, db.Meetings().Create(ctx, moved))
		same(t, must(db.ExpireMeetings(ctx, cutoff))(t), int64(4))
		for title, id := range ids {
			if _, err := db.Meetings().Get(ctx, id, persist.AccountID{}); (err != nil) != strings.HasPrefix(title, "gone") {
				t.Errorf("%s: %v", title, err)
			}
		}
		for _, at := range []time.Time{noon, later.At} {
			ok(t, db.History().Append(ctx, "hall", bridge.Said{ID: bridge.NewMessageID(), At: at}, 10))
		}
		same(t, must(db.ExpireChat(ctx, cutoff))(t), int64(1))
		same(t, must(db.History().Last(ctx, "hall", 10))(t)[0].At, later.At)
	})
}

func TestErasureCoversEachUserOnce(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		covered, _, err := db.Erase(t.Context(), store.Person{Users: []bridge.UserID{"test:jane", "", "test:jane"}})
		same(t, must(covered, err)(t).Users, []bridge.UserID{"test:jane"})
	})
}

func TestErasureReachesAnOrganizerAndAnEditor(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, organized, edited := t.Context(), meeting("organized"), meeting("edited")
		organized.Organizer.Mail, edited.UpdatedBy = "jane@example.org", persist.AccountOf("test:jane")
		ok(t, db.Meetings().Create(ctx, organized))
		ok(t, db.Meetings().Create(ctx, edited))
		_, _, err := db.Erase(ctx, store.Person{Users: []bridge.UserID{"test:jane"}, Mails: []string{"jane@example.org"}})
		ok(t, err)
		same(t, must(db.Meetings().Get(ctx, organized.ID, persist.AccountID{}))(t).Organizer, persist.Contact{})
		same(t, must(db.Meetings().Get(ctx, edited.ID, persist.AccountID{}))(t).UpdatedBy, edited.Creator)
	})
}

func TestExportMigratesAnOlderStore(t *testing.T) {
	text := must(os.ReadFile("testdata/released.sql"))(t)
	forEachURL(t, func(t *testing.T, url string) {
		if path, is := strings.CutPrefix(url, "sqlite:"); is {
			ok(t, os.MkdirAll(filepath.Dir(path), 0o700))
		}
		exec(t, url, string(text))
		db := must(store.OpenExisting(t.Context(), store.Config{URL: url, Key: key}))(t)
		defer db.Close()
		data := must(db.Export(t.Context(), store.Person{Users: []bridge.UserID{"test:ann"}}))(t)
		expectText(t, string(must(json.Marshal(data))(t)), true, "ann@example.org", "planning")
	})
}

// The series fill several steps, so that some are in another step than their exceptions.
func TestErasureCountsEachRecord(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		const n = 40
		ctx, jane := t.Context(), persist.AccountOf("test:jane")
		for range n {
			series := meeting("series")
			series.Creator, series.Recurrence = jane, []string{"RRULE:FREQ=WEEKLY"}
			ok(t, db.Meetings().Create(ctx, series))
			for week, creator := range []persist.AccountID{jane, persist.AccountOf("test:ben")} {
				x := series
				x.ID, x.Creator, x.Series, x.Occurrence, x.Recurrence = persist.NewMeetingID(), creator, series.ID, noon.AddDate(0, 0, 7*week), nil
				ok(t, db.Meetings().Create(ctx, x))
			}
		}
		attended := meeting("attended")
		attended.Attendees = append(attended.Attendees, persist.Attendee{Account: jane}, persist.Attendee{Contact: persist.Contact{Mail: "jane@example.org"}})
		ok(t, db.Meetings().Create(ctx, attended))
		speaker := bridge.NewParticipantID()
		ok(t, db.Timelines().Update(ctx, createRecording(t, db, recording.Request{Room: "r", By: "test:ben"}), nil, []recording.Note{
			{ID: "named", Kind: recording.SpeakerNote, At: noon, Participant: speaker, User: "test:jane", Name: "Jane"},
			{ID: "unchanged", Kind: recording.SpeakerNote, At: noon, Participant: speaker},
			{ID: "caption", Kind: recording.CaptionNote, At: noon, Participant: speaker, Text: "hello"},
		}))
		for _, want := range []store.Counts{{{Table: "meetings", Records: 3 * n}, {Table: "attendees", Records: 2}, {Table: "recording_notes", Records: 2}}, nil} {
			_, counts, err := db.Erase(ctx, store.Person{Users: []bridge.UserID{"test:jane"}, Mails: []string{"jane@example.org"}})
			same(t, must(counts, err)(t), want)
		}
	})
}
