package asn_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unsafe"

	"dragoman/bridge"
	opengate "dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
)

// impostorIssuer is an identity provider whose user claims Alice's mail address.
type impostorIssuer struct {
	issuer
	verified bool
}

func (c impostorIssuer) ByIDToken(context.Context, bridge.Secret) (bridge.Principal, error) {
	return bridge.Principal{User: "test:mallory", Name: "Mallory", Profile: &bridge.Profile{Mail: "alice@example.org", MailVerified: c.verified}}, nil
}

func meetingWith(attendees ...rose.MeetingAttendee) *rose.ScheduleMeetingArgument {
	start := time.Now().Add(time.Hour).Truncate(time.Second)
	return &rose.ScheduleMeetingArgument{Subject: "Plans", Start: start, End: start.Add(time.Hour), Attendees: attendees}
}

// TestUnverifiedAddress checks that a mail address that the identity provider has not verified gives no access to
// meetings.
func TestUnverifiedAddress(t *testing.T) {
	for _, c := range []struct {
		verified       bool
		listed, status int
	}{{false, 0, http.StatusForbidden}, {true, 1, http.StatusOK}} {
		w := newWorld(t)
		w.Env.Login = impostorIssuer{verified: c.verified}
		w.open()
		var made rose.ScheduleMeetingResult
		w.call(t, "alice", "asnScheduleMeeting", meetingWith(), &made)
		bearer := http.Header{"Authorization": {"Bearer of-mallory"}}
		_, _, body := w.post("/rest/asnListScheduledMeetings", bearer, []byte("{}"))
		var list rose.ListScheduledMeetingsResult
		if err := rose.JSON.Unmarshal(body, &list); err != nil || len(list.Meetings) != c.listed {
			t.Errorf("verified %t: %d meetings, %v", c.verified, len(list.Meetings), err)
		}
		status, _, _ := w.post("/rest/asnCancelMeeting", bearer, rose.JSON.Marshal(&rose.CancelMeetingArgument{ConferenceID: made.Meeting.ConferenceID}))
		if status != c.status {
			t.Errorf("verified %t: cancel returned status %d, want %d", c.verified, status, c.status)
		}
		closeWorld(t, w)
	}
}

// TestUserFileIdentity checks that the name and address in the user file identify a user as organizer and as
// attendee. The client's values are used only where the file has none.
func TestUserFileIdentity(t *testing.T) {
	hash := string(opengate.Hash("pass"))
	file := filepath.Join(t.TempDir(), "users")
	lines := "jmueller:" + hash + " Jörg Müller <jmueller@example.org>\nplain:" + hash + "\neve@example.org:" + hash + "\n"
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	w.Env.Gate, w.Env.Dev = &countingGate{}, false
	w.Env.Config = func(v any) error { v.(*asn.Config).UserFile = file; return nil }
	w.open()
	defer closeWorld(t, w)
	given := rose.ConferenceContact{DisplayName: "Given Name", Mail: new("given@example.org")}
	for user, want := range map[string]string{
		"jmueller":        "Jörg Müller jmueller@example.org",
		"plain":           "Given Name given@example.org",
		"eve@example.org": "Given Name eve@example.org",
	} {
		a := meetingWith(attendee("J", "JMueller@example.org", rose.RoleModerator))
		a.Organizer = &given
		var made rose.ScheduleMeetingResult
		w.call(t, user, "asnScheduleMeeting", a, &made)
		if o := made.Meeting.Organizer; o.DisplayName+" "+*o.Mail != want {
			t.Errorf("user %s: organizer is %s %s, want %s", user, o.DisplayName, *o.Mail, want)
		}
	}
	var list rose.ListScheduledMeetingsResult
	w.call(t, "jmueller", "asnListScheduledMeetings", new(rose.ListScheduledMeetingsArgument), &list)
	if len(list.Meetings) != 3 {
		t.Errorf("the attendee lists %d meetings, want 3", len(list.Meetings))
	}
	w.call(t, "jmueller", "asnCancelMeeting", &rose.CancelMeetingArgument{ConferenceID: list.Meetings[0].ConferenceID}, new(rose.CancelMeetingResult))
}

// TestTokenLoginIsAddress checks that a token whose login is a mail address needs no separate mail claim.
func TestTokenLoginIsAddress(t *testing.T) {
	w := newWorld(t).open()
	defer closeWorld(t, w)
	var made rose.ScheduleMeetingResult
	w.call(t, "alice", "asnScheduleMeeting", meetingWith(attendee("Ann", "ann@example.org", rose.RoleModerator)), &made)
	token, err := asn.MakeToken(w.Env.IDs, asn.Claims{User: "token:ann@example.org", Login: "ann@example.org"}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	status, _, body := w.post("/rest/asnCancelMeeting", nil, rose.JSON.Marshal(&rose.CancelMeetingArgument{ConferenceID: made.Meeting.ConferenceID, Token: &token}))
	if status != http.StatusOK {
		t.Errorf("%d %s", status, body)
	}
}

// TestStoredSettings checks that a meeting's stored room has the dialect's room settings, so that they apply
// whichever dialect opens the room.
func TestStoredSettings(t *testing.T) {
	w := newWorld(t)
	w.configure(func(c *asn.Config) {
		c.Room = asn.Room{MaxMember: 7, MaxVideoBitrate: 500, EmptyTimeout: 3 * time.Second}
	})
	w.open()
	defer closeWorld(t, w)
	var made rose.ScheduleMeetingResult
	w.call(t, "alice", "asnScheduleMeeting", meetingWith(), &made)
	r, err := w.db.Rooms().Get(t.Context(), bridge.RoomID(made.Meeting.ConferenceID))
	if s := r.Spec; err != nil || s.Max != 7 || s.MaxBitrate != 500_000 || s.EmptyTimeout != 3*time.Second {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestManyMeetings checks that a list that spans many pages is complete.
func TestManyMeetings(t *testing.T) {
	w := newWorld(t).open()
	defer closeWorld(t, w)
	const many = 1010
	for i := range many {
		id := persist.NewMeetingID()
		at := time.Now().Add(time.Duration(i+1) * time.Hour)
		if err := w.db.Meetings().Create(t.Context(), persist.Meeting{
			ID: id, Creator: persist.AccountOf("test:alice"), Title: fmt.Sprint("m", i), Starts: persist.Moment{At: at}, Ends: persist.Moment{At: at.Add(time.Hour)},
			Room: persist.StoredRoom{Spec: bridge.Spec{ID: bridge.RoomID(id.String())}},
		}); err != nil {
			t.Fatal(err)
		}
	}
	var list rose.ListScheduledMeetingsResult
	w.call(t, "alice", "asnListScheduledMeetings", new(rose.ListScheduledMeetingsArgument), &list)
	if len(list.Meetings) != many {
		t.Errorf("listed %d of %d meetings", len(list.Meetings), many)
	}
}

// TestAttendeeInvitedByAccount checks that an attendee whom another dialect invited by account has a name and an
// address, and keeps the account and the reply when the meeting is updated.
func TestAttendeeInvitedByAccount(t *testing.T) {
	w := newWorld(t).open()
	defer closeWorld(t, w)
	kim, err := w.db.Accounts().LogIn(t.Context(), persist.Account{User: "k3k:kim", Name: "Kim", Profile: bridge.Profile{Mail: "kim@example.org", MailVerified: true}})
	if err != nil {
		t.Fatal(err)
	}
	var made rose.ScheduleMeetingResult
	w.call(t, "alice", "asnScheduleMeeting", meetingWith(attendee("Tom", "tom@example.org", rose.RoleUser)), &made)
	var id persist.MeetingID
	if err := id.UnmarshalText([]byte(made.Meeting.ConferenceID)); err != nil {
		t.Fatal(err)
	}
	if _, err := w.db.Meetings().Change(t.Context(), id, func(m *persist.Meeting) error {
		m.Attendees = append(m.Attendees, persist.Attendee{Account: kim.ID, Answer: persist.Accepted})
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	var changed rose.UpdateMeetingResult
	w.call(t, "alice", "asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: made.Meeting.ConferenceID, Subject: new("Other plans"), Notify: true}, &changed)
	list := changed.Meeting.Attendees
	if len(list) != 2 || list[1].Contact.DisplayName != "Kim" || *list[1].Contact.Mail != "kim@example.org" {
		t.Fatalf("%+v", list)
	}
	w.call(t, "alice", "asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: made.Meeting.ConferenceID, Attendees: list[1:], Notify: true}, &changed)
	var told []string
	for _, m := range w.mail.take() {
		told = append(told, m.Method+" "+m.To.Mail)
	}
	if got := strings.Join(told, ", "); got != "REQUEST tom@example.org, REQUEST kim@example.org, REQUEST kim@example.org, CANCEL tom@example.org" {
		t.Errorf("mails: %s", got)
	}
	m, err := w.db.Meetings().Get(t.Context(), id, kim.ID)
	if err != nil || len(m.Attendees) != 1 || m.Attendees[0].Account != kim.ID || m.Attendees[0].Answer != persist.Accepted {
		t.Errorf("%+v, %v", m.Attendees, err)
	}
}

// TestInvitationsShareCalendar checks that the calendar object is built once for all attendees.
func TestInvitationsShareCalendar(t *testing.T) { inBubble(t, nil, testInvitationsShareCalendar) }

func testInvitationsShareCalendar(t *testing.T, w *world) {
	var all []rose.MeetingAttendee
	for i := range 500 {
		all = append(all, attendee(fmt.Sprint("Person ", i), fmt.Sprintf("p%d@example.org", i), rose.RoleUser))
	}
	a := meetingWith(all...)
	a.Notify = true
	w.call(t, "alice", "asnScheduleMeeting", a, new(rose.ScheduleMeetingResult))
	mails := w.mail.take()
	texts := map[*byte]bool{}
	for _, m := range mails {
		texts[unsafe.StringData(m.Calendar)] = true
	}
	if len(mails) != 500 || len(texts) != 1 {
		t.Errorf("got %d mails with %d calendar objects, want 500 and 1", len(mails), len(texts))
	}
}
