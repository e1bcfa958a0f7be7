package roomlist

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// site is a node "a" and a store, which count the rooms that they return.
type site struct {
	mu sync.Mutex // held by the test, except in await

	t       *testing.T
	local   *bridge.Local
	others  []NodeRooms
	surveys int
	listed  int

	kept    map[bridge.RoomID]string // the titles
	epochs  map[bridge.RoomID]int64
	outage  error
	queries int
	read    int
}

func onSite(t *testing.T, test func(*site, *Feed)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, local: bridge.NewLocal(bridge.LocalConfig{Log: slog.New(slog.DiscardHandler)}), kept: map[bridge.RoomID]string{}, epochs: map[bridge.RoomID]int64{}}
		defer s.local.Close(t.Context())
		s.mu.Lock()
		defer s.mu.Unlock()
		test(s, NewFeed(Config{Survey: s.survey, Include: func(bridge.Info) bool { return true }, Store: s}))
	})
}

func (s *site) survey(ctx context.Context, since map[bridge.NodeID]uint64) ([]NodeRooms, []Absent) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, _ := s.local.ListChanges(ctx, since["a"])
	s.surveys++
	s.listed += len(c.Rooms) + len(c.Ended)
	return append([]NodeRooms{{ID: "a", Name: "a", RoomChanges: c}}, s.others...), nil
}

func (s *site) ListOperatorRooms(context.Context) ([]bridge.RoomID, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.kept)), s.outage
}

func (s *site) ListRoomEpochs(context.Context, time.Duration) (map[bridge.RoomID]int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.epochs), s.outage
}

func (s *site) FindKeptRooms(_ context.Context, ids []bridge.RoomID) (found []persist.StoredRoom, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queries, s.read = s.queries+1, s.read+len(ids)
	for _, id := range ids {
		if title, ok := s.kept[id]; ok {
			found = append(found, persist.StoredRoom{Spec: bridge.Spec{ID: id, Keep: true, Title: title}})
		}
	}
	return found, s.outage
}

func (s *site) FindLocked(context.Context, []bridge.RoomID) (map[bridge.RoomID]bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return nil, s.outage
}

func (s *site) FindRoomOwners(_ context.Context, ids []bridge.RoomID) (map[bridge.RoomID]persist.RoomOwner, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queries, s.read = s.queries+1, s.read+len(ids)
	owners := map[bridge.RoomID]persist.RoomOwner{}
	for _, id := range ids {
		owners[id] = persist.RoomOwner{Title: "meeting"}
	}
	return owners, s.outage
}

func (s *site) create(spec bridge.Spec) {
	if err := s.local.Create(s.t.Context(), spec); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) run(id bridge.RoomID, c bridge.Command) {
	if err := bridge.RunCommands(s.t.Context(), s.local, id, "test", c); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) await(sub *Subscription, period time.Duration) map[bridge.RoomID]*Room {
	s.mu.Unlock()
	defer s.mu.Lock()
	time.Sleep(period) // virtual time
	synctest.Wait()
	update, _ := sub.Take()
	return update.Rooms
}

// expect checks the changes of the next second.
func (s *site) expect(sub *Subscription, want ...string) {
	s.t.Helper()
	var got []string
	for id, room := range s.await(sub, Interval) {
		switch {
		case room == nil:
			got = append(got, fmt.Sprint(id, " ended"))
		case room.Stopped:
			got = append(got, fmt.Sprint(id, " stopped ", room.Title))
		default:
			got = append(got, fmt.Sprint(id, " on ", room.Node))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Fatalf("got the changes %q, want %q", got, want)
	}
}

func TestWorkDependsOnlyOnTheChanges(t *testing.T) {
	onSite(t, func(s *site, feed *Feed) {
		const rooms = batchSize + 1
		for i := range rooms {
			s.create(bridge.Spec{ID: bridge.RoomID(fmt.Sprint("users-", i)), Realm: persist.AccountRealm(persist.AccountOf("ann"))})
			s.kept[bridge.RoomID(fmt.Sprint("kept-", i))] = ""
		}
		var subs []*Subscription
		for range 10 {
			sub := feed.Subscribe(t.Context())
			defer sub.Close()
			if all := s.await(sub, 0); len(all) != 2*rooms || all["users-0"].Owner.Title != "meeting" {
				t.Fatalf("the first update has %d rooms, and %+v", len(all), all["users-0"])
			}
			subs = append(subs, sub)
		}
		if s.queries != 4 || s.listed != rooms {
			t.Errorf("ten first updates took %d queries, and listed %d rooms", s.queries, s.listed)
		}
		s.surveys, s.listed, s.read = 0, 0, 0
		s.await(subs[0], 9*Interval)
		s.run("users-7", bridge.Lock{On: true})
		s.run("users-8", bridge.LowerHands{}) // changes nothing
		s.expect(subs[9], "users-7 on a")
		if s.surveys != 10 || s.listed != 1 || s.read != 0 {
			t.Errorf("ten seconds took %d surveys, listed %d rooms, and read %d", s.surveys, s.listed, s.read)
		}
	})
}

func TestFeedRunsOnlyWithSubscriptions(t *testing.T) {
	onSite(t, func(s *site, feed *Feed) {
		s.create(bridge.Spec{ID: "x"})
		for range 2 {
			sub := feed.Subscribe(t.Context())
			s.expect(sub, "x on a")
			sub.Close()
			s.surveys = 0
			if s.await(sub, time.Minute); s.surveys != 0 {
				t.Errorf("%d surveys without a subscription", s.surveys)
			}
		}
	})
}

func TestStoppedRooms(t *testing.T) {
	onSite(t, func(s *site, feed *Feed) {
		s.kept["x"] = "one"
		s.create(bridge.Spec{ID: "x", Keep: true})
		sub := feed.Subscribe(t.Context())
		defer sub.Close()
		s.expect(sub, "x on a")
		s.run("x", bridge.CloseRoom{})
		s.expect(sub, "x stopped one")
		s.kept["x"], s.epochs["x"] = "two", 1
		s.expect(sub, "x stopped two")

		s.outage = bridge.Errorf(bridge.Unavailable, "the database is down")
		delete(s.kept, "x")
		s.create(bridge.Spec{ID: "y"})
		s.expect(sub, "y on a")
		s.outage = nil
		s.expect(sub, "x ended")
	})
}

func TestRoomsOfASilentNodeStay(t *testing.T) {
	onSite(t, func(s *site, feed *Feed) {
		s.others = []NodeRooms{{ID: "b", Name: "b", Rooms: []bridge.Info{{ID: "x"}, {ID: "y"}}}} // without versions, like 0.11.0
		sub := feed.Subscribe(t.Context())
		defer sub.Close()
		s.expect(sub, "x on b", "y on b")
		s.expect(sub)
		s.others = []NodeRooms{{ID: "b", Name: "b", Silent: true}}
		s.expect(sub)
		s.create(bridge.Spec{ID: "x"})
		s.expect(sub, "x on a")
		s.run("x", bridge.CloseRoom{})
		s.expect(sub, "x ended")
		s.others = nil
		s.expect(sub, "y ended")
	})
}

func TestRoomStaysDuringAHandover(t *testing.T) {
	onSite(t, func(s *site, feed *Feed) {
		s.kept["kept"] = "one"
		for _, id := range []bridge.RoomID{"closed", "kept", "refused", "returns", "temporary"} {
			s.create(bridge.Spec{ID: id, Keep: id == "kept"})
		}
		sub := feed.Subscribe(t.Context())
		defer sub.Close()
		s.await(sub, 0)
		s.run("closed", bridge.CloseRoom{})
		for _, id := range []bridge.RoomID{"kept", "refused", "returns", "temporary"} {
			if _, err := s.local.HandOver(t.Context(), id); err != nil {
				t.Fatal(err)
			}
		}
		s.expect(sub, "closed ended")
		s.others = []NodeRooms{{ID: "b", Name: "b", Rooms: []bridge.Info{{ID: "kept"}, {ID: "temporary"}}}}
		s.create(bridge.Spec{ID: "returns"})
		s.expect(sub, "kept on b", "returns on a", "temporary on b")
		s.expect(sub, "refused ended")
		s.expect(sub)
	})
}
