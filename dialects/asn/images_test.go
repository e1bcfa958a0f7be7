package asn_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn/rose"
)

// imageCountingStore is a store that counts the images it holds.
type imageCountingStore struct {
	persist.Store
	tickets *imageCountingTickets
}

func (c imageCountingStore) Tickets() persist.Tickets { return c.tickets }

type imageCountingTickets struct {
	persist.Tickets

	mu   sync.Mutex
	kept map[bridge.Secret]bool
}

func (d *imageCountingTickets) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	d.record(ticket, true)
	return d.Tickets.Put(ctx, kind, ticket, value, expires)
}

func (d *imageCountingTickets) Take(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	d.record(ticket, false)
	return d.Tickets.Take(ctx, ticket)
}

func (d *imageCountingTickets) record(ticket bridge.Secret, kept bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if delete(d.kept, ticket); kept && strings.HasPrefix(string(ticket), "asn-image/") && strings.HasSuffix(string(ticket), "/0") {
		d.kept[ticket] = true
	}
}

func (d *imageCountingTickets) imageCount() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.kept)
}

// callForError invokes an operation and returns the error number, or 0 on success.
func callForError(t *testing.T, ws *websocket.Conn, op int64, argument rose.Value) rose.ConferenceError {
	t.Helper()
	o, _ := rose.Lookup(op, "")
	if err := ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(o.Call(1, argument))); err != nil {
		t.Fatal(err)
	}
	for {
		_, data, err := ws.ReadMessage()
		if err != nil {
			t.Fatal(err)
		}
		m, err := rose.JSON.Decode(data)
		switch {
		case err != nil:
			t.Fatal(err)
		case m.Error != nil:
			return rose.ConferenceError(m.Error.ErrorValue)
		case m.Result != nil:
			return 0
		}
	}
}

// TestUnusedImagesAreDeleted checks that an image is stored only while a party or a meeting references it.
func TestUnusedImagesAreDeleted(t *testing.T) {
	w := newWorld(t)
	d := &imageCountingTickets{Tickets: w.db.Tickets(), kept: map[bridge.Secret]bool{}}
	w.Env.Store = imageCountingStore{w.db, d}
	w.open()
	defer closeWorld(t, w)
	g, err := w.TryJoin(bridge.JoinRequest{Room: "c-1", Name: "z", Create: &bridge.Spec{Settings: bridge.Settings{Max: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	picture := &rose.ConferenceImage{ContentType: "image/gif", ImageData: []byte("GIF89a picture")}
	ws := w.dial()
	defer ws.Close()
	a := joinArgument("Ann")
	a.Image = picture
	if n := callForError(t, ws, rose.OpJoinConference, a); n != rose.TooMany || d.imageCount() != 0 {
		t.Errorf("join into a full room: error %d, %d stored images; want TooMany and 0", n, d.imageCount())
	}
	var made rose.ScheduleMeetingResult
	m := meetingWith()
	m.Image = picture
	w.call(t, "alice", "asnScheduleMeeting", m, &made)
	w.call(t, "alice", "asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: made.Meeting.ConferenceID, Image: picture}, new(rose.UpdateMeetingResult))
	if n := d.imageCount(); n != 1 {
		t.Errorf("got %d stored images for one meeting, want 1", n)
	}
	if err := g.Leave(t.Context(), bridge.ByWish); err != nil {
		t.Error(err)
	}
}

// TestPartyLimitPerConnection checks the limit of 32 parties on one connection.
func TestPartyLimitPerConnection(t *testing.T) {
	w := newWorld(t).open()
	defer closeWorld(t, w)
	token := w.token("alice")
	ws := w.dial()
	defer ws.Close()
	for i := range 33 {
		a := joinArgument("Ann")
		a.ConferenceID, a.Token = fmt.Sprint("room ", i), &token
		want := rose.ConferenceError(0)
		if i == 32 {
			want = rose.TooMany
		}
		if n := callForError(t, ws, rose.OpJoinConference, a); n != want {
			t.Fatalf("party %d: %d, want %d", i+1, n, want)
		}
	}
}
