package dialecttest

import (
	"context"
	"sync"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// EnableRevocations gives the world revocations that are stored in memory and enforced until the
// test ends. Call it before the dialect is mounted.
func (w *World) EnableRevocations() {
	tickets := &memoryTickets{}
	w.Env.Revocations = gate.NewRevocations(func() gate.TicketStore { return tickets }, w.Env.Log)
	for _, l := range w.Rooms.Locals() {
		w.Env.Revocations.Guard(l)
	}
	go w.Env.Revocations.Run(w.T.Context())
}

// Revoke revokes a user's logins, refusing undated credentials for an hour, and lets virtual time
// pass until the user's sessions have ended.
func (w *World) Revoke(user bridge.UserID) {
	w.T.Helper()
	if _, err := w.Env.Revocations.Revoke(w.T.Context(), user, time.Hour); err != nil {
		w.T.Fatal(err)
	}
	w.AwaitSweeps()
}

// AwaitSweeps lets virtual time pass until the sessions of revoked or deleted users have ended.
func (*World) AwaitSweeps() {
	<-time.After(2*gate.SweepInterval + time.Second)
	synctest.Wait()
}

// memoryTickets is a gate.TicketStore whose tickets do not expire.
type memoryTickets struct{ values sync.Map }

// Put implements gate.TicketStore.
func (m *memoryTickets) Put(_ context.Context, _ persist.TicketKind, ticket bridge.Secret, value []byte, _ time.Time) error {
	m.values.Store(ticket, value)
	return nil
}

// Get implements gate.TicketStore.
func (m *memoryTickets) Get(_ context.Context, ticket bridge.Secret) ([]byte, error) {
	v, _ := m.values.Load(ticket)
	if data, ok := v.([]byte); ok {
		return data, nil
	}
	return nil, bridge.Errorf(bridge.NotFound, "no such ticket")
}
