package k3k_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

type flakyStore struct {
	*store.DB
	tickets persist.Tickets
}

func (s flakyStore) Tickets() persist.Tickets { return s.tickets }

// flakyTickets has outages, in which it holds only short-lived tickets, as store.Fallback does.
type flakyTickets struct {
	persist.Tickets
	down atomic.Bool
}

func (f *flakyTickets) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	if f.down.Load() && time.Until(expires) > 2*time.Minute {
		return bridge.Errorf(bridge.Unavailable, "the database is down")
	}
	return f.Tickets.Put(ctx, kind, ticket, value, expires)
}

func (f *flakyTickets) Get(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	value, err := f.Tickets.Get(ctx, ticket)
	if err != nil && f.down.Load() {
		err = bridge.Errorf(bridge.Unavailable, "the database is down")
	}
	return value, err
}

func TestConnectionsOutlastAnOutage(t *testing.T) {
	for _, outage := range []time.Duration{20 * time.Second, 930 * time.Second} {
		atSite(t, func(s *site) {
			ann := s.admits(s.asUser("ann"))
			s.tickets.down.Store(true)
			gus := s.admits(s.asGuest(s.Invite, fields{}))
			gus = s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
			<-time.After(outage)
			s.tickets.down.Store(false)
			<-time.After(3 * time.Minute)
			s.contains(ann.act("control", "raise_hand", fields{}), `!"left"`)
			s.contains(gus.read(), `"hand_is_up":true`)
			s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
		})
	}
}

func TestLostTokenIsStoredAgain(t *testing.T) {
	for _, drops := range []bool{false, true} {
		atSite(t, func(s *site) {
			ann, gus := s.admits(s.asUser("ann")), s.guestWithPassword()
			_, err := s.tickets.Take(s.t.Context(), bridge.Secret(gus.resumption))
			must(s.t, err)
			if drops {
				gus.drop()
			} else {
				<-time.After(90 * time.Second)
				s.contains(ann.read(), `!"left"`)
			}
			s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
		})
	}
}

func TestRedeemedTokenEndsItsConnection(t *testing.T) {
	for _, down := range []bool{false, true} {
		atSite(t, func(s *site) {
			ann, gus := s.admits(s.asUser("ann")), s.guestWithPassword()
			record, err := s.tickets.Get(s.t.Context(), bridge.Secret(gus.resumption))
			must(s.t, err)
			s.tickets.down.Store(down)
			must(s.t, s.resume(gus.resumption).err)
			<-time.After(61 * time.Second)
			s.contains(ann.read(), `"left"`)

			s.tickets.down.Store(false)
			must(s.t, s.tickets.Put(s.t.Context(), persist.TicketSession, bridge.Secret(gus.resumption), record, time.Now().Add(time.Minute))) // a late renewal
			s.contains(codeOf(s.resume(gus.resumption).err), "wrong_room_password")
		})
	}
}

func TestTokenRedeemedWithoutATombstoneStaysUsed(t *testing.T) {
	atSite(t, func(s *site) {
		gus := s.guestWithPassword()
		next := s.resume(gus.resumption)
		_, err := s.tickets.Take(s.t.Context(), bridge.Secret("k3k-redeemed/"+gus.resumption))
		must(s.t, err)
		s.admits(next)
		s.contains(codeOf(s.resume(gus.resumption).err), "wrong_room_password")
	})
}

func TestTokenOutlastsLostResponses(t *testing.T) {
	atSite(t, func(s *site) {
		gus := s.guestWithPassword()
		gus.drop()
		for range 2 {
			must(s.t, s.resume(gus.resumption).err)
			<-time.After(5 * time.Second)
		}
		back := s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
		s.contains(codeOf(s.resume(gus.resumption).err), "wrong_room_password")
		back.drop()
		s.contains(codeOf(s.resume(gus.resumption).err), "wrong_room_password")
	})
}
