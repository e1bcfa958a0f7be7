package player

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects"
)

const starter bridge.UserID = "oidc:test/mo"

// world is a room with a recording that Mo has started. It is also the recorder and the mailer.
type world struct {
	recording.Service
	t       *testing.T
	db      *store.DB
	room    *bridgetest.Room
	mo      *bridgetest.Member
	rec     recording.Recording
	player  *Service
	mails   []persist.Mail
	openErr error
}

func (w *world) Get(context.Context, bridge.UUID) (recording.Recording, error) { return w.rec, nil }

func (w *world) List(context.Context, recording.Filter) ([]recording.Recording, int, error) {
	return []recording.Recording{w.rec}, 1, nil
}

func (w *world) Open(context.Context, bridge.UUID, string) (io.ReadSeekCloser, recording.File, error) {
	return struct {
		io.ReadSeeker
		io.Closer
	}{strings.NewReader("video"), http.NoBody}, w.rec.Files[0], w.openErr
}

func (w *world) Post(_ context.Context, mails []persist.Mail) []error {
	w.mails = append(w.mails, mails...)
	return nil
}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, room: bridgetest.NewRoom(t, bridge.Spec{})}
		var err error
		w.db, err = store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "0123456789abcdef"})
		w.ok(err)
		defer w.db.Close()
		w.mo = w.joinAsStarter()
		w.rec = recording.Recording{
			Request: recording.Request{Room: w.room.ID, By: starter, Starter: w.mo.At.Self.ID},
			ID:      bridge.NewUUID(), Title: "Board", State: recording.Complete, Created: time.Now(), Files: []recording.File{{Name: "a.mp4", Type: "video/mp4"}},
		}
		w.ok(w.db.Recordings().Create(t.Context(), recording.Entry{Recording: w.rec}))
		log := slog.New(slog.NewTextHandler(t.Output(), nil))
		w.player, err = New(Config{LinkLife: time.Hour, Timelines: w.db.Timelines(), Shares: w.db.Shares(), Env: dialects.Env{
			Host: w.room.Local, Store: w.db, Recorder: w, Mail: w, Log: log, IDs: dialects.NewIDs([]byte("0123456789abcdef")),
			Revocations: gate.NewRevocations(func() gate.TicketStore { return w.db.Tickets() }, log),
			Outside:     dialects.PublicEndpoints{Public: &url.URL{Scheme: "https", Host: "meet.example.org"}},
		}})
		w.ok(err)
		test(t, w)
	})
}

func (w *world) joinAsStarter() *bridgetest.Member {
	return w.room.Join(bridge.JoinRequest{Name: "Mo", User: starter, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}})
}

func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) issue(by bridge.UserID, validFor time.Duration) bridge.Secret {
	time.Sleep(time.Second) // virtual time
	link, err := w.player.Issue(w.t.Context(), w.rec.ID, by, validFor)
	w.ok(err)
	return link.Key
}

func (w *world) fetch(name, header, value string) *httptest.ResponseRecorder {
	r, out := httptest.NewRequest(http.MethodGet, "https://meet.example.org"+prefix+w.rec.ID.String()+"/"+name, nil), httptest.NewRecorder()
	r.Header.Set(header, value)
	w.player.Handler(http.NotFoundHandler()).ServeHTTP(out, r)
	return out
}

// expect requests each resource with each key, as a header and as a cookie.
func (w *world) expect(status int, keys ...bridge.Secret) {
	w.t.Helper()
	for i, key := range keys {
		for _, name := range []string{"recording.json", "captions.vtt", "media"} {
			for header, start := range map[string]string{"Authorization": "Bearer ", "Cookie": cookieName + "="} {
				if got := w.fetch(name, header, start+string(key)); got.Code != status {
					w.t.Errorf("%s with key %d in %s: %d, want %d", name, i, header, got.Code, status)
				}
			}
		}
	}
}

func TestLinks(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const day = 24 * time.Hour
		brief, single, personal, last := w.issue("", 0), w.issue("", day), w.issue(starter, day), w.issue("file:ann", day)
		w.expect(http.StatusOK, brief, single, personal, last)
		w.expect(http.StatusForbidden, "", "AAAA", "%", last[4:], last[:40]+brief[40:])

		time.Sleep(time.Hour) // virtual time
		w.ok(w.player.Revoke(t.Context(), w.rec.ID, single))
		_, err := w.player.env.Revocations.Revoke(t.Context(), starter, 0)
		w.ok(err)
		w.expect(http.StatusForbidden, brief, single, personal)
		w.expect(http.StatusOK, last)

		w.ok(w.player.Revoke(t.Context(), w.rec.ID, ""))
		w.expect(http.StatusForbidden, last)
		last = w.issue("", 0)
		w.expect(http.StatusOK, last)
		w.ok(w.db.Close())
		w.expect(http.StatusServiceUnavailable, last)
		w.rec.ID = bridge.NewUUID()
		w.expect(http.StatusForbidden, last)

		w.openErr = bridge.Errorf(bridge.NotSupported, "in an application's bucket")
		if _, err := w.player.Issue(t.Context(), w.rec.ID, "", 0); err == nil {
			t.Error("a file that cannot be served has a link")
		}
	})
}

func TestTimelineNeedsFinishedRecording(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.ok(w.db.Timelines().Update(t.Context(), w.rec.ID, nil, []recording.Note{{Kind: recording.ChatNote, Text: "hello"}}))
		for state, want := range map[recording.State]bool{recording.Active: false, recording.Complete: true} {
			w.rec.State = state
			got := w.fetch("recording.json", "Authorization", "Bearer "+string(w.issue("", 0)))
			if strings.Contains(got.Body.String(), "hello") != want || !strings.HasSuffix(got.Header().Get("Set-Cookie"), "; HttpOnly; Secure; SameSite=Strict") {
				t.Errorf("%s: %v %s", state, got.Header(), got.Body)
			}
		}
	})
}

func (w *world) notify(state recording.State) {
	time.Sleep(time.Second) // virtual time
	w.rec.State = state
	w.player.NotifyStarter(w.t.Context(), w.rec)
}

func findKey(text string) bridge.Secret {
	_, key, _ := strings.Cut(text, "#key=")
	key, _, _ = strings.Cut(key, "\n")
	return bridge.Secret(key)
}

func receivedKey(m *bridgetest.Member) (key bridge.Secret) {
	synctest.Wait()
	events, _ := m.Drain(context.Background()) // Unread refuses hidden senders
	for _, e := range events {
		if d, ok := e.(bridge.Data); ok {
			key = findKey(catalog.English().Format(d.AsNotice()))
		}
	}
	return key
}

func TestStarterGetsNotices(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		ann := w.room.Enter("Ann", bridge.Moderator)
		w.notify(recording.Starting)
		first := receivedKey(w.mo)
		w.expect(http.StatusOK, first)

		w.mo.Leaves()
		mo := w.joinAsStarter()
		mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Members: []bridge.ParticipantID{mo.At.Self.ID}}}})
		if receivedKey(mo); mo.Room() == w.room.ID {
			t.Fatal("Mo is not in the breakout room")
		}
		w.notify(recording.Complete)
		w.expect(http.StatusOK, receivedKey(mo))

		w.ok(w.player.RevokeStarter(t.Context(), w.rec))
		w.expect(http.StatusForbidden, first)
		if w.notify(recording.Complete); receivedKey(mo)+receivedKey(ann) != "" {
			t.Error("a link was sent after its revocation, or to another moderator")
		}
	})
}

func TestStarterGetsMailAfterMeeting(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.mo.Does(bridge.CloseRoom{})
		for _, verified := range []bool{false, true} {
			_, err := w.db.Accounts().LogIn(t.Context(), persist.Account{User: starter, Profile: bridge.Profile{Mail: "mo@example.org", MailVerified: verified}})
			w.ok(err)
			for _, state := range []recording.State{recording.Starting, recording.Ending, recording.Failed, recording.Complete} {
				w.notify(state)
			}
		}
		if len(w.mails) != 2 || w.mails[0].Subject != "Recording failed: Board" || w.mails[1].Subject != "Recording ready: Board" || w.mails[1].To.Mail != "mo@example.org" {
			t.Fatalf("mails: %+v", w.mails)
		}
		w.expect(http.StatusOK, findKey(w.mails[1].Text))
	})
}

func TestOperatorsAddressNeedsNoVerification(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for _, user := range []bridge.UserID{"file:jane", "callback:jane"} {
			_, err := w.db.Accounts().LogIn(t.Context(), persist.Account{User: user, Profile: bridge.Profile{Mail: "jane@example.org"}})
			w.ok(err)
			w.rec.By, w.mails = user, nil
			w.notify(recording.Complete)
			if len(w.mails) != 1 || w.mails[0].To.Mail != "jane@example.org" {
				t.Errorf("mails to %s: %+v", user, w.mails)
			}
		}
	})
}

func TestMailLanguage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		account, err := w.db.Accounts().LogIn(t.Context(), persist.Account{User: starter, Profile: bridge.Profile{Mail: "mo@example.org", MailVerified: true}})
		w.ok(err)
		w.player.env.Catalog, err = catalog.New([]string{"de", "en"})
		w.ok(err)
		w.rec.Reason = recording.ReasonEmpty
		w.notify(recording.Failed)
		if m := w.mails[0]; m.Subject != "Aufzeichnung fehlgeschlagen: Board" || !strings.Contains(m.Text, "vom 01.01.2000") || strings.Contains(m.Text, w.rec.Reason) {
			t.Errorf("the mail is %+v", m)
		}
		account.Attrs = map[string]string{"k3k/language": "en-US"}
		if got := w.player.findLanguage(t.Context(), w.rec, account).Code(); got != "en" {
			t.Errorf("with an English profile, the language is %s", got)
		}
	})
}

func TestDownloadOfAMeetingHasItsTitle(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		key, id := "Bearer "+string(w.issue("", 0)), bridge.NewUUID().String()
		for _, c := range []struct{ room, title, file, want string }{
			{id, "Board: Q1/Q2", id + "-2027-01-04T090000.mp4", "Board__Q1_Q2-2027-01-04T090000.mp4"},
			{id, "", id + ".mp4", id + ".mp4"},
			{id, "Board", "requested.mp4", "requested.mp4"},
			{"lecture", "Board", "lecture-1.mp4", "lecture-1.mp4"},
		} {
			w.rec.Room, w.rec.Title, w.rec.Files[0].Name = bridge.RoomID(c.room), c.title, c.file
			header := w.fetch("media", "Authorization", key).Header().Get("Content-Disposition")
			doc := w.fetch("recording.json", "Authorization", key).Body.String() // the page names the captions after it
			if header != "attachment; filename="+c.want || !strings.Contains(doc, `"name":"`+c.want) {
				t.Errorf("want %s; the header is %s, and the document %s", c.want, header, doc)
			}
		}
	})
}
