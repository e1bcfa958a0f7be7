package k3k

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects"
)

const (
	importedRoom  = "00000000-0000-4000-8000-000000000021"
	importedEvent = "00000000-0000-4000-8000-000000000031"
	importedCode  = "00000000-0000-4000-8000-000000000041"
)

type jsonObject = map[string]any

// importSite is a controller with one series, and the store that it is imported into.
type importSite struct {
	*testing.T
	db                             *store.DB
	env                            dialects.Env
	tenant                         string
	event, room, exception, invite jsonObject
	more                           []jsonObject
	id                             persist.MeetingID
	code                           persist.InviteCode
}

func profileNamed(name string) jsonObject {
	return jsonObject{"id": name, "email": name + "@example.org"}
}

func inviteesNamed(names ...string) (all []jsonObject) {
	for _, name := range names {
		all = append(all, jsonObject{"profile": profileNamed(name), "status": "pending"})
	}
	return all
}

func utcTime(at string) jsonObject { return jsonObject{"datetime": at, "timezone": "UTC"} }

// afterImport runs f after a first import from a database, and after one from lists.
func afterImport(t *testing.T, f func(*importSite)) {
	for name, tenant := range map[string]string{"database": "main", "lists": ""} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newImportSite(t, tenant)
				defer s.db.Close()
				s.expect(s.run(ImportOptions{}), "")
				f(s)
			})
		})
	}
}

func newImportSite(t *testing.T, tenant string) *importSite {
	db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "0123456789abcdef0123456789abcdef"})
	s := &importSite{T: t, db: db, tenant: tenant}
	s.check(err, s.id.UnmarshalText([]byte(importedEvent)), s.code.UnmarshalText([]byte(importedCode)))
	s.env = dialects.Env{
		Store: db, IDs: dialects.NewIDs(db.IdentityKey()), Config: func(any) error { return nil },
		Revocations: gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, slog.New(slog.DiscardHandler)),
	}
	s.room = jsonObject{"id": importedRoom, "password": "sesame", "waiting_room": false, "sip_id": "0000000021", "sip_password": "1111111111"}
	s.event = jsonObject{
		"id": importedEvent, "type": "recurring", "title": "Weekly", "description": "Agenda", "created_by": profileNamed("ann"), "room": s.room,
		"updated_at": "1999-01-01T00:00:00Z", "is_time_independent": false, "is_all_day": false, "recurrence_pattern": []string{"RRULE:FREQ=WEEKLY"},
		"starts_at": utcTime("2099-01-05T09:00:00Z"), "ends_at": utcTime("2099-01-05T10:00:00Z"),
		"invitees": inviteesNamed("ben", "gus"), "favorite_of": []string{"ben"},
	}
	s.exception = jsonObject{
		"id": importedEvent + "_20990112T090000Z", "type": "exception", "recurring_event_id": importedEvent,
		"instance_id": "20990112T090000Z", "status": "ok", "title": "Review",
	}
	s.invite = jsonObject{"invite_code": importedCode, "room_id": importedRoom, "active": true}
	if tenant == "" {
		s.logIn("ben")
	}
	return s
}

func (s *importSite) check(errs ...error) {
	s.Helper()
	for _, err := range errs {
		if err != nil {
			s.Fatal(err)
		}
	}
}

func (s *importSite) logIn(name string) {
	profile := bridge.Profile{Mail: name + "@example.org", MailVerified: true}
	_, err := s.db.Accounts().LogIn(s.Context(), persist.Account{User: bridge.UserID("test:" + name), Name: name, Profile: profile})
	s.check(err)
}

func (s *importSite) run(o ImportOptions) Imported {
	s.Helper()
	site := Site{tenant: s.tenant}
	room := jsonObject{
		"id": importedRoom, "created_by": profileNamed("ann"), "password": s.room["password"], "waiting_room": s.room["waiting_room"], "room": s.room,
	}
	for _, item := range append([]jsonObject{s.event, s.exception, room, s.invite}, s.more...) {
		if data, err := json.Marshal(item); item != nil && s.room != nil {
			s.check(err)
			site.Items = append(site.Items, data)
		}
	}
	if s.tenant != "" {
		site.users = []exportedUser{{ID: "ann", Subject: "ann", Mail: "ann@example.org"}, {ID: "ben", Subject: "ben", Mail: "ben@example.org"}}
	}
	o.TrustMail, o.UserOf = true, func(subject string) (bridge.UserID, error) { return bridge.UserID("test:" + subject), nil }
	done, err := Import(s.Context(), s.env, site, o)
	if err != nil || len(done.Skipped) > 0 {
		s.Fatalf("%v, skipped: %q", err, done.Skipped)
	}
	return done
}

// repeat checks that a dry run predicts the import, and that a further import changes nothing.
func (s *importSite) repeat() Imported {
	s.Helper()
	before := s.describe()
	dry := s.run(ImportOptions{DryRun: true})
	if s.describe() != before {
		s.Errorf("the dry run has changed %s to %s", before, s.describe())
	}
	done := s.run(ImportOptions{})
	if fmt.Sprint(dry) != fmt.Sprint(done) {
		s.Errorf("the dry run reports %+v, the import %+v", dry, done)
	}
	after := s.describe()
	if again := s.run(ImportOptions{}); s.describe() != after || again.Updated > 0 || len(again.Replaced) > 0 {
		s.Errorf("a further import reports %+v, and has changed %s to %s", again, after, s.describe())
	}
	return done
}

// expect checks what an import has left alone. Each text must occur in the list, and "" stands for an empty list.
func (s *importSite) expect(done Imported, texts ...string) {
	s.Helper()
	for _, text := range texts {
		if all := strings.Join(done.LeftAlone, "\n"); !strings.Contains(all, text) || text == "" && all != "" {
			s.Errorf("left alone: %q, want %q", done.LeftAlone, text)
		}
	}
}

// describe returns the stored items as words.
func (s *importSite) describe() string {
	ctx, words := s.Context(), []string{}
	add := func(format string, args ...any) { words = append(words, fmt.Sprintf(format, args...)) }
	if r, err := s.db.Rooms().Get(ctx, importedRoom); err == nil {
		add("password=%s waiting=%t", string(r.Spec.Secrets[bridge.Speaker]), r.Spec.WaitingRoom)
	}
	if e, err := s.db.Meetings().Get(ctx, s.id, persist.AccountOf("test:ben")); err == nil {
		add("title=%s about=%s favorite=%t", e.Title, e.About, e.Favorite)
		for _, a := range e.Attendees {
			account, _ := s.db.Accounts().Get(ctx, a.Account) // a guest has none
			add("%s=%s", strings.TrimSuffix(a.Mail+account.Mail, "@example.org"), statuses[a.Answer])
		}
	}
	exceptions, err := s.db.Meetings().Exceptions(ctx, s.id)
	s.check(err)
	for _, x := range exceptions {
		add("date=%s cancelled=%t", x.Title, x.Cancelled)
	}
	if n, err := s.db.DialIns().OfRoom(ctx, importedRoom); err == nil {
		add("pin=%s", string(n.PIN))
	}
	if i, err := s.db.Invites().Get(ctx, s.code); err == nil {
		add("active=%t expires=%d", i.Active, i.Expires.Year())
	}
	return strings.Join(words, " ")
}

func (s *importSite) has(want string) {
	s.Helper()
	if got := s.describe(); got != want {
		s.Errorf("the store has\n%s, want\n%s", got, want)
	}
}

func (s *importSite) changeMeeting(id persist.MeetingID, change func(*persist.Meeting)) {
	_, err := s.db.Meetings().Change(s.Context(), id, func(m *persist.Meeting) error {
		change(m)
		m.Updated = time.Now()
		return nil
	})
	s.check(err)
}

const (
	asImported = "password=sesame waiting=false title=Weekly about=Agenda favorite=%t ben=pending gus=pending " +
		"date=Review cancelled=false pin=1111111111 active=true expires=1"
	asChanged = "password=local waiting=false title=Local about=Agenda favorite=false ben=accepted cora=pending " +
		"date=Review cancelled=true pin=2222222222 active=true expires=2050"
)

// changeLocally turns asImported into asChanged.
func (s *importSite) changeLocally() {
	ctx := s.Context()
	time.Sleep(time.Minute) // virtual time
	s.changeMeeting(s.id, func(m *persist.Meeting) {
		setPassword(&m.Room, "local")
		m.Room.Updated = time.Now()
		m.Title, m.Attendees[0].Answer = "Local", persist.Accepted
		m.Attendees[1] = persist.Attendee{Contact: persist.Contact{Mail: "cora@example.org"}, Invitation: persist.NewInvitation()}
	})
	exceptions, err := s.db.Meetings().Exceptions(ctx, s.id)
	s.check(err)
	s.changeMeeting(exceptions[0].ID, func(m *persist.Meeting) { m.Cancelled = true })
	_, err = s.db.Meetings().Favor(ctx, persist.AccountOf("test:ben"), s.id, false)
	s.check(err)
	_, _, err = s.db.DialIns().Put(ctx, importedRoom, func(n *persist.DialIn, _ bool) error {
		n.PIN = "2222222222"
		n.Issue(persist.AccountRealm(persist.AccountOf("test:ann")), persist.AccountOf("test:ann"))
		return nil
	})
	s.check(err)
	_, err = s.db.Invites().Change(ctx, s.code, func(i *persist.Invite) error {
		i.Expires, i.Updated = time.Date(2050, 6, 1, 0, 0, 0, 0, time.UTC), time.Now()
		return nil
	})
	s.check(err)
}

// deleteRecords leaves the store as an import by 0.11.0 does.
func (s *importSite) deleteRecords() {
	im, ctx := &importer{store: s.db}, s.Context()
	s.check(im.deleteEventRecords(ctx, s.id), im.deleteRecord(ctx, "invite", importedCode))
	s.check(im.deleteRecord(ctx, "room", importedRoom), im.deleteRecord(ctx, "dial-in", importedRoom))
}

func (s *importSite) erase(name string) {
	_, _, err := s.db.Erase(s.Context(), store.Person{Mails: []string{name + "@example.org"}})
	s.check(err)
}

func TestImportLeavesLocalChanges(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.changeLocally()
		s.expect(s.repeat(), "invitees, password, title", "Dragoman's status", "Dragoman's PIN", "Dragoman's expiry")
		s.has(asChanged)

		// Other fields of the same items change on the controller.
		s.event["description"], s.room["waiting_room"], s.exception["title"] = "Remote", true, "Remote"
		s.event["invitees"] = inviteesNamed("ben", "gus", "dan")
		if done := s.repeat(); done.Updated != 2 || len(done.Replaced) > 0 {
			s.Errorf("got %+v", done)
		}
		s.has("password=local waiting=true title=Local about=Remote favorite=false ben=accepted cora=pending dan=pending " +
			"date=Remote cancelled=true pin=2222222222 active=true expires=2050")
	})
}

func TestImportResolvesConflicts(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.changeLocally()
		s.event["title"], s.event["invitees"] = "Earlier", inviteesNamed("gus")
		s.room["password"], s.room["sip_password"], s.invite["expiration"] = "remote", "3333333333", "2060-06-01T00:00:00Z"
		if done := s.repeat(); len(done.Replaced) != 3 {
			s.Errorf("replaced: %q", done.Replaced)
		}
		const want = "password=remote waiting=false title=%s about=Agenda favorite=false cora=pending " +
			"date=Review cancelled=true pin=3333333333 active=true expires=2060"
		s.has(fmt.Sprintf(want, "Local"))
		s.event["title"], s.event["updated_at"] = "Later", "2001-01-01T00:00:00Z"
		s.repeat()
		s.event["title"], s.event["updated_at"], s.room["password"] = "Weekly", "1999-01-01T00:00:00Z", "sesame"
		s.expect(s.repeat(), "newer version")
		s.has(fmt.Sprintf(want, "Later"))
	})
}

func TestImportLeavesDeletions(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.check(s.db.DialIns().Delete(s.Context(), importedRoom))
		s.expect(s.repeat(), "dial-in number of room "+importedRoom+": deleted")
		s.check(s.db.Meetings().Delete(s.Context(), s.id))
		s.event["title"] = "Changed"
		s.expect(s.repeat(), "event "+importedEvent+": deleted", "exception", "invite")
		event, exception := s.event, s.exception
		s.event, s.exception = nil, nil
		s.expect(s.repeat(), "room "+importedRoom+": deleted")
		s.has("")

		s.event, s.exception, event["title"] = event, exception, "Weekly"
		s.expect(s.run(ImportOptions{Overwrite: true}), "its code stays invalid")
		s.has(strings.Replace(fmt.Sprintf(asImported, s.tenant != ""), "active=true", "active=false", 1))
	})
}

func TestImportCreatesDeletedNumberWithNewPIN(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.room["sip_password"] = "3333333333"
		s.check(s.db.DialIns().Delete(s.Context(), importedRoom))
		s.repeat()
		s.has(strings.Replace(fmt.Sprintf(asImported, s.tenant != ""), "1111111111", "3333333333", 1))

		s.check(s.db.DialIns().Delete(s.Context(), importedRoom))
		s.expect(s.repeat(), "dial-in number of room "+importedRoom+": deleted")
	})
}

func TestImportAppliesDeletionsOfTheController(t *testing.T) {
	afterImport(t, func(s *importSite) {
		if s.tenant == "" {
			return
		}
		room := s.room
		s.room = nil // as in an outdated copy of the database
		s.repeat()
		s.has("")
		s.room = room
		s.repeat()
		s.has(fmt.Sprintf(asImported, true))

		s.changeLocally()
		s.event, s.exception = nil, nil
		s.run(ImportOptions{})
		s.has("password=local waiting=false pin=2222222222 active=true expires=2050")
		s.room["sip_id"], s.room["sip_password"] = "", ""
		s.repeat()
		s.has("password=local waiting=false active=true expires=2050")
		_, _, err := s.db.DialIns().Put(s.Context(), importedRoom, func(n *persist.DialIn, _ bool) error {
			n.Issue("", persist.AccountID{})
			return nil
		})
		s.check(err)
		if done := s.repeat(); len(done.Deleted) > 0 {
			s.Error("the import has deleted a number that Dragoman has issued")
		}
	})
}

func TestImportLeavesErasures(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.erase("ben")
		s.erase("gus")
		s.expect(s.repeat(), "invitee was erased")
		if got := s.describe(); strings.Contains(got, "pending") {
			s.Errorf("an erased invitee is back: %s", got)
		}
		s.erase("ann")
		s.more = []jsonObject{{"id": "00000000-0000-4000-8000-000000000022", "created_by": profileNamed("ann")}}
		s.expect(s.repeat(), "deleted on Dragoman", "its owner was erased")
		if found, err := s.db.Accounts().Find(s.Context(), "example.org", 10); len(found) > 0 || err != nil {
			s.Errorf("accounts: %v, %v", found, err)
		}
		for kind, id := range (jsonObject{"event": importedEvent, "room": importedRoom, "dial-in": importedRoom, "address": "ann@example.org"}) {
			record, err := s.db.Tickets().Get(s.Context(), bridge.Secret(sourceTicket(kind, id)))
			s.check(err)
			if slices.ContainsFunc([]string{"example", "Weekly", "sesame", "1111111111"}, func(w string) bool { return strings.Contains(string(record), w) }) {
				s.Errorf("the record of the %s is %s", kind, record)
			}
		}

		s.logIn("ann")
		if done := s.repeat(); done.Rooms != 1 {
			s.Errorf("after the user's next login: %+v", done)
		}
		s.has("")
	})
}

func TestImportAdoptsItemsWithoutRecords(t *testing.T) {
	afterImport(t, func(s *importSite) {
		s.changeLocally()
		s.deleteRecords()
		s.more = []jsonObject{{"id": "00000000-0000-4000-8000-000000000022", "created_by": profileNamed("ann")}}
		if done := s.repeat(); len(done.Created) != 1 {
			s.Errorf("created: %q", done.Created)
		}
		s.has(asChanged)

		s.check(s.db.DialIns().Delete(s.Context(), importedRoom))
		s.deleteRecords()
		s.expect(s.repeat(), "missing on Dragoman"+noRecord)
		s.has(strings.Replace(asChanged, " pin=2222222222", "", 1))

		s.deleteRecords()
		s.event["title"], s.event["updated_at"] = "Later", "2001-01-01T00:00:00Z"
		s.repeat()
		s.has("password=sesame waiting=false title=Later about=Agenda favorite=false ben=accepted gus=pending " +
			"date=Review cancelled=false pin=1111111111 active=true expires=2050")

		s.deleteRecords()
		s.check(s.db.Meetings().Delete(s.Context(), s.id))
		s.check(s.db.Tickets().Put(s.Context(), persist.TicketSchedule, persist.CancellationTicket(importedRoom), []byte("{}"), time.Now().Add(time.Hour)))
		s.repeat()
		time.Sleep(2 * time.Hour) // virtual time
		s.repeat()
		s.has("")
	})
}

func TestImportRecordsTheLargestEvent(t *testing.T) {
	afterImport(t, func(s *importSite) {
		var names []string
		for i := range persist.MaxAttendees {
			names = append(names, fmt.Sprint("guest", i))
		}
		s.event["invitees"] = inviteesNamed(names...)
		if done := s.run(ImportOptions{}); done.Updated != 1 {
			s.Errorf("got %+v", done)
		}
	})
}
