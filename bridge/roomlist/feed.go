package roomlist

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
)

// Interval is the time between the updates of a Feed.
const Interval = time.Second

// A Feed updates one list for all its subscriptions, in a goroutine that runs only while it has one.
type Feed struct {
	cfg Config

	mu      sync.Mutex // also guards the fields of the updater and the subscriptions
	updater *updater   // nil without subscriptions
}

type updater struct {
	subscriptions map[*Subscription]struct{}
	round         uint64        // counts the updates that have started
	hurry         chan struct{} // starts an update immediately; capacity 1
	stop          context.CancelFunc
	done          chan struct{}
}

// An Update has the changes since a subscription's previous one. The first has all rooms.
type Update struct {
	Rooms   map[bridge.RoomID]*Room // nil for a room that no longer exists
	Absent  []Absent                // shared
	Started time.Time               // the list has all changes from before this time
}

// A Subscription merges the changes that its reader has not taken yet.
type Subscription struct {
	// Changed signals that Take has changed rooms, or the first update.
	Changed chan struct{}

	feed    *Feed
	updater *updater
	first   uint64 // the first round that starts after Subscribe
	primed  bool
	pending Update
}

// NewFeed returns a Feed without subscriptions.
func NewFeed(cfg Config) *Feed { return &Feed{cfg: cfg} }

// Subscribe returns a subscription, which the caller must close.
func (f *Feed) Subscribe(ctx context.Context) *Subscription {
	f.mu.Lock()
	defer f.mu.Unlock()
	u := f.updater
	if u == nil {
		u = &updater{subscriptions: map[*Subscription]struct{}{}, hurry: make(chan struct{}, 1), done: make(chan struct{})}
		ctx, u.stop = context.WithCancel(context.WithoutCancel(ctx))
		f.updater = u
		go f.run(ctx, u)
	}
	s := &Subscription{Changed: make(chan struct{}, 1), feed: f, updater: u, first: u.round + 1}
	u.subscriptions[s] = struct{}{}
	signal(u.hurry)
	return s
}

// Close ends the subscription. The last one waits for the Feed's goroutine.
func (s *Subscription) Close() {
	f, u := s.feed, s.updater
	f.mu.Lock()
	delete(u.subscriptions, s)
	isLast := len(u.subscriptions) == 0
	if isLast {
		f.updater = nil
	}
	f.mu.Unlock()
	if isLast {
		u.stop()
		<-u.done
	}
}

// Take returns the pending update. It reports false until the first one is available.
func (s *Subscription) Take() (Update, bool) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	update := s.pending
	s.pending.Rooms = nil
	return update, s.primed
}

func (f *Feed) run(ctx context.Context, u *updater) {
	defer close(u.done)
	l, ticker := newList(f.cfg), time.NewTicker(Interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-u.hurry:
		case <-ticker.C:
		}
		f.mu.Lock()
		u.round++
		f.mu.Unlock()
		started := time.Now()
		changes := l.update(ctx)
		f.publish(u, l, Update{Rooms: changes, Absent: l.absent, Started: started})
	}
}

func (f *Feed) publish(u *updater, l *list, update Update) {
	// A new subscription needs a list that is newer than itself, unless it would wait for a silent node a second time.
	isSlow := slices.ContainsFunc(l.nodes, func(n *node) bool { return n.silent })
	f.mu.Lock()
	defer f.mu.Unlock()
	for s := range u.subscriptions {
		switch {
		case !s.primed && u.round < s.first && !isSlow:
			continue
		case !s.primed:
			s.primed, s.pending.Rooms = true, maps.Clone(l.rooms)
			signal(s.Changed)
		case len(update.Rooms) > 0:
			if s.pending.Rooms == nil {
				s.pending.Rooms = make(map[bridge.RoomID]*Room, len(update.Rooms))
			}
			maps.Copy(s.pending.Rooms, update.Rooms)
			signal(s.Changed)
		}
		s.pending.Absent, s.pending.Started = update.Absent, update.Started
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
