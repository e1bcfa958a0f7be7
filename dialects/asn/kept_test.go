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

// cabinet is a store that tells which pictures are in it.
type cabinet struct {
	persist.Store
	drawer *drawer
}

func (c cabinet) Tickets() persist.Tickets { return c.drawer }

type drawer struct {
	persist.Tickets

	mu   sync.Mutex
	kept map[bridge.Secret]bool
}

func (d *drawer) Put(ctx context.Context, ticket bridge.Secret, value []byte, expires time.Time) error {
	d.note(ticket, true)
	return d.Tickets.Put(ctx, ticket, value, expires)
}

func (d *drawer) Take(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	d.note(ticket, false)
	return d.Tickets.Take(ctx, ticket)
}

func (d *drawer) note(ticket bridge.Secret, kept bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if delete(d.kept, ticket); kept && strings.HasPrefix(string(ticket), "asn-image/") && strings.HasSuffix(string(ticket), "/0") {
		d.kept[ticket] = true
	}
}

func (d *drawer) pictures() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.kept)
}

// ask calls an operation and returns the number of the error, 0 for none.
func ask(t *testing.T, ws *websocket.Conn, op int64, argument rose.Value) rose.ConferenceError {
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

// TestPicturesAreNotLeft: a picture is kept for as long as somebody can ask for it.
func TestPicturesAreNotLeft(t *testing.T) {
	w := newWorld(t)
	d := &drawer{Tickets: w.db.Tickets(), kept: map[bridge.Secret]bool{}}
	w.Env.Store = cabinet{w.db, d}
	w.open()
	defer shut(t, w)
	g, err := w.TryJoin(bridge.JoinRequest{Room: "c-1", Name: "z", Create: &bridge.Spec{Max: 1}})
	if err != nil {
		t.Fatal(err)
	}
	picture := &rose.ConferenceImage{ContentType: "image/gif", ImageData: []byte("GIF89a picture")}
	ws := w.dial()
	defer ws.Close()
	a := joining("Ann")
	a.Image = picture
	if n := ask(t, ws, rose.OpJoinConference, a); n != rose.TooMany || d.pictures() != 0 {
		t.Errorf("a join into a full room: %d, and %d pictures", n, d.pictures())
	}
	var made rose.ScheduleMeetingResult
	m := meetingWith()
	m.Image = picture
	w.call(t, "alice", "asnScheduleMeeting", m, &made)
	w.call(t, "alice", "asnUpdateMeeting", &rose.UpdateMeetingArgument{ConferenceID: made.Meeting.ConferenceID, Image: picture}, new(rose.UpdateMeetingResult))
	if n := d.pictures(); n != 1 {
		t.Errorf("%d pictures of one meeting", n)
	}
	if err := g.Leave(t.Context(), bridge.ByWish); err != nil {
		t.Error(err)
	}
}

// TestPartiesOfAConnection: one connection takes no more than a few rooms.
func TestPartiesOfAConnection(t *testing.T) {
	w := newWorld(t).open()
	defer shut(t, w)
	token := w.token("alice")
	ws := w.dial()
	defer ws.Close()
	for i := range 33 {
		a := joining("Ann")
		a.ConferenceID, a.Token = fmt.Sprint("room ", i), &token
		want := rose.ConferenceError(0)
		if i == 32 {
			want = rose.TooMany
		}
		if n := ask(t, ws, rose.OpJoinConference, a); n != want {
			t.Fatalf("party %d: %d, want %d", i+1, n, want)
		}
	}
}
