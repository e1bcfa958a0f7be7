package meeting

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

// classroom is a meeting whose further pages share one browser.
type classroom struct {
	world
	cookie atomic.Pointer[bridge.Grant]
}

func (w world) openClassroom() *classroom {
	c := &classroom{world: w}
	c.cookie.Store(&bridge.Grant{})
	w.server.SignIn = func(*http.Request) (bridge.Grant, error) { return *c.cookie.Load(), nil }
	w.server.Account = func(_ *http.Request, room bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
		g := *c.cookie.Load()
		if g.Holder != "teacher" || g.Expired() {
			return "", "", bridge.Grant{}, bridge.Errorf(bridge.NotFound, "no session")
		}
		g.Room, g.Role = room, bridge.Moderator
		return "teacher", "", g, nil
	}
	w.join()
	return c
}

// change applies steps to the cookie. Any other word signs that user in.
func (c *classroom) change(steps ...string) {
	for _, step := range steps {
		g := *c.cookie.Load()
		switch step {
		case "expires":
			g.Expires = g.Issued
		case "signs out":
			must(c.T, c.Env.Revocations.RevokeGrant(c.T.Context(), g.ID))
			g = bridge.Grant{}
		default:
			g = gate.NewSignIn(bridge.UserID(step), time.Now(), time.Hour).Grant("", bridge.NoRole)
		}
		c.cookie.Store(&g)
		time.Sleep(time.Second) // virtual time
	}
}

// describe returns a page's account, or why its visit has ended.
func (c *classroom) describe(p *page) string {
	for _, s := range c.Rooms.Locals()[0].Sessions() {
		if s.Self == p.Self.ID {
			return string(s.User)
		}
	}
	return "ended " + string(p.last["ended"])
}

func TestReconnectionKeepsTheIdentity(t *testing.T) {
	const signedOut = `ended {"reason":"revoked","signedOut":true}`
	for _, c := range []struct {
		before, after []string
		want          string
	}{
		{[]string{"max", "expires"}, nil, ""},
		{[]string{"teacher", "expires"}, nil, ""},
		{nil, []string{"max"}, ""},
		{nil, []string{"teacher"}, ""},
		{[]string{"max"}, []string{"expires"}, "max"},
		{[]string{"max"}, []string{"expires", "max"}, "max"},
		{[]string{"teacher"}, nil, "teacher"},
		{[]string{"max"}, []string{"signs out"}, signedOut},
		{[]string{"max"}, []string{"teacher"}, signedOut},
	} {
		for _, how := range []string{"resumption", "join"} {
			t.Run(fmt.Sprint(c.before, c.after, how), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w world) {
					room := w.openClassroom()
					room.change(c.before...)
					p := w.join()
					p.ws.Close()
					room.change(c.after...)
					if how != "resumption" {
						time.Sleep(time.Minute) // virtual time
					}
					for range 2 { // the second receipt is that of a reconnection
						back := p.reconnect()
						if got := room.describe(back); got != c.want {
							t.Fatalf("the page returns as %q, want %q", got, c.want)
						}
						if c.want != signedOut {
							p = back
						}
					}
				})
			})
		}
	}
}

func TestSigningInAgainDoesNotUndoASignOut(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		room := w.openClassroom()
		for _, user := range []string{"max", "teacher"} {
			room.change(user)
			p := w.join()
			p.ws.Close()
			time.Sleep(time.Minute) // virtual time
			room.change("signs out", user)
			p.reconnect().receives("ended", "signedOut")
		}
	})
}
