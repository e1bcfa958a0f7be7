package bridge_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// busyAdmitter takes 200 ms for each join of a group, one after another.
type busyAdmitter struct {
	*bridge.Local
	turn chan struct{}
}

func (b busyAdmitter) AddMember(ctx context.Context, req bridge.JoinRequest, out *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
	if req.Parent != "" {
		b.turn <- struct{}{}
		time.Sleep(200 * time.Millisecond) // virtual time
		<-b.turn
	}
	return b.Local.AddMember(ctx, req, out)
}

func TestMovesOnABusyNodeDropNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := bridge.NewLocal(bridge.LocalConfig{Media: &bridgetest.Media{}, Outbox: 16})
		defer l.Close(t.Context())
		busy := busyAdmitter{l, make(chan struct{}, 1)}
		req := bridge.JoinRequest{Room: "r", Name: "Student", Create: &bridge.Spec{}, Grant: bridge.Grant{Role: bridge.Moderator}}
		plan := bridge.GroupPlan{Group: bridge.Group{Name: "Red"}}
		var sessions []*bridge.Session
		for range 100 {
			s, err := l.JoinAt(t.Context(), busy, req)
			expectCode(t, err, 0)
			sessions, plan.Members = append(sessions, s), append(plan.Members, s.At.Self.ID)
		}
		expectCode(t, sessions[0].Do(t.Context(), bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}}), 0)
		var readers sync.WaitGroup
		for _, s := range sessions {
			readers.Go(func() { expectMove(t, s) })
		}
		readers.Wait()
	})
}

// expectMove reads a session's events for 25 s.
func expectMove(t *testing.T, s *bridge.Session) {
	moved, end := false, time.After(25*time.Second)
	for {
		select {
		case <-s.Ready():
		case <-end:
			if !moved {
				t.Error("a session has not moved")
			}
			return
		}
		events, err := s.Drain(t.Context())
		if err != nil {
			t.Error(err)
			return
		}
		for _, e := range events {
			_, isMove := e.(bridge.SessionMoved)
			moved = moved || isMove
		}
	}
}
