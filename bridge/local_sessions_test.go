package bridge_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
)

// A dismissed session receives the same event as at the end of the room. The room continues, and the others
// receive Left.
func TestDismiss(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	l := c.Local
	list := l.Sessions()
	equal(t, "sessions", len(list), 4)
	i := slices.IndexFunc(list, func(s bridge.LocalSession) bool { return s.Self == id(c.ann) })
	ann := list[i]
	equal(t, "room", ann.Room, c.ID)
	equal(t, "kind", ann.Kind, c.ann.At.Self.Kind)
	expectCode(t, ann.Dismiss(ctx(t)), 0)
	expectCode(t, ann.Dismiss(ctx(t)), 0)
	lost := c.ann.Lost()
	if e, ok := c.ann.Unread()[0].(bridge.Ended); !ok || e.Reason != bridge.ByShutdown {
		t.Errorf("first event = %+v, want Ended with ByShutdown", e)
	}
	expectCode(t, lost, bridge.Closed)
	equal(t, "sessions", len(l.Sessions()), 3)
	c.bob.Lost() // drains the events
	left := 0
	for _, e := range c.bob.Unread() {
		if e, ok := e.(bridge.Left); ok && e.P.ID == id(c.ann) && e.Reason == bridge.ByShutdown {
			left++
		}
	}
	equal(t, "Left events", left, 1)
	c.bob.Does(bridge.RaiseHand{Up: true})
	expectCode(t, ann.Dismiss(ctx(t)), 0)
}

func TestHiddenSessionsAreListedOnRequest(t *testing.T) {
	c := newScene(t, bridge.Spec{})
	service, err := c.Local.Join(ctx(t), bridge.JoinRequest{Room: c.ID, Kind: bridge.Service})
	expectCode(t, err, 0)
	equal(t, "visible sessions", len(c.Sessions()), 4)
	equal(t, "all sessions", len(c.SessionsWithHidden()), 5)
	expectCode(t, service.Leave(ctx(t), bridge.ByWish), 0)
	equal(t, "all sessions after a leave", len(c.SessionsWithHidden()), 4)
}
