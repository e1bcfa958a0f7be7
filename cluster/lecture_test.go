package cluster_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
)

// lecture is a room with a waiting room on the first of three nodes. Its clients are on the other two.
type lecture struct {
	*testCluster
	store     *bridgetest.Checkpoints
	endWrites context.CancelFunc // of the first node
	room      bridge.RoomID
	host      *bridge.Session
	guests    []*bridge.Session
}

// mortalStore loses the writes of a node from its crash on.
type mortalStore struct {
	bridge.Checkpoints
	life context.Context
}

func (s mortalStore) Replace(_ context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	return s.Checkpoints.Replace(s.life, room, rec, expires)
}

func withLecture(t *testing.T, guests, hostNode int, f func(*lecture)) {
	synctest.Test(t, func(t *testing.T) {
		life, endWrites := context.WithCancel(t.Context())
		defer endWrites()
		l := &lecture{store: &bridgetest.Checkpoints{}, endWrites: endWrites, guests: make([]*bridge.Session, guests)}
		stores := []bridge.Checkpoints{mortalStore{l.store, life}, l.store, l.store}
		nodes, err := clustertest.NewCluster(3, nil, func() bridge.LocalConfig {
			own := stores[0]
			stores = stores[1:]
			return bridge.LocalConfig{Media: &bridgetest.Media{}, Checkpoints: own}
		})
		l.testCluster = &testCluster{Cluster: nodes, t: t}
		defer l.Close()
		l.check(err)
		l.check(l.Settle(time.Minute))
		l.room = l.roomOf(l.Nodes[0])
		spec := &bridge.Spec{Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}}
		l.host, err = l.Nodes[hostNode].Join(t.Context(), bridge.JoinRequest{Room: l.room, Create: spec, Name: "Host", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
		l.check(err)
		f(l)
	})
}

func (l *lecture) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Error(err)
	}
}

// crash kills the first node. Its network must end before its writes, because a room responds after a failed write.
func (l *lecture) crash() {
	l.Nodes[0].Machine.Kill()
	l.endWrites()
	l.Kill(l.Nodes[0])
}

func (l *lecture) knock(i int) (err error) {
	name := fmt.Sprint("Guest ", i)
	l.guests[i], err = l.Nodes[1+i%2].Join(l.t.Context(), bridge.JoinRequest{
		Room: l.room, Name: name, Key: bridge.Secret(name), Kind: bridge.Guest, Shows: bridge.ConfirmsChat | bridge.KeepsHand | bridge.NoUnmuteSignal,
	})
	return err
}

// spread runs f concurrently for all guests, evenly within the given time. It then waits for the last write.
func (l *lecture) spread(within time.Duration, f func(i int) error) {
	var tasks sync.WaitGroup
	for i := range l.guests {
		tasks.Go(func() { l.check(f(i)) })
		time.Sleep(within / time.Duration(len(l.guests))) // virtual time
	}
	tasks.Wait()
	time.Sleep(2 * time.Second) // virtual time
	l.host.Drain(l.t.Context())
	for _, s := range l.guests {
		s.Drain(l.t.Context())
	}
}

// burst is a command for each guest.
type burst struct {
	name    string
	command func(guest bridge.ParticipantID) bridge.Command
	isIn    func(bridge.Attendance) bool // nil: the response does not wait for the store
}

func byGuest(c bridge.Command) func(bridge.ParticipantID) bridge.Command {
	return func(bridge.ParticipantID) bridge.Command { return c }
}

var bursts = []burst{
	{"admit", func(id bridge.ParticipantID) bridge.Command {
		return bridge.Admit{Target: id, OK: true}
	}, func(a bridge.Attendance) bool { return a.Admitted }},
	{"enter", byGuest(bridge.Enter{}), nil},
	{"object", byGuest(bridge.SetConsent{Consent: bridge.ConsentNo}), func(a bridge.Attendance) bool { return a.Consent == bridge.ConsentNo }},
	{"hand", byGuest(bridge.RaiseHand{Up: true}), nil},
	{"mute", func(id bridge.ParticipantID) bridge.Command {
		return bridge.Mute{Targets: []bridge.ParticipantID{id}, Track: bridge.Audio, Force: true}
	}, func(a bridge.Attendance) bool { return a.Mutes != 0 }},
	{"leave", byGuest(bridge.EndAdmission{}), func(a bridge.Attendance) bool {
		return !a.Admitted || a.Absence.Expires != 0 && int64(a.Absence.Expires) <= time.Now().UnixNano()
	}},
}

// play fails the test if a crash of all nodes, at the time of any response, would lose the acknowledged decision.
func (l *lecture) play(b burst, within time.Duration) {
	l.spread(within, func(i int) error {
		sender, id := l.guests[i], l.guests[i].At.Self.ID
		if bridge.IsSeriesCommand(b.command(id)) {
			sender = l.host
		}
		var series bridge.Series
		l.check(sender.Do(series.Bind(l.t.Context()), b.command(id)))
		l.check(series.Wait())
		if b.isIn != nil && !b.isIn(l.store.FindAttendance(l.room, id)) {
			return fmt.Errorf("%s: the decision of guest %d is acknowledged, but not stored", b.name, i)
		}
		if b.name == "leave" {
			return sender.Leave(l.t.Context(), bridge.ByWish)
		}
		return nil
	})
}

// measure returns the bytes of the store and of the links during f.
func (l *lecture) measure(f func()) (store, links int64) {
	store, links = l.store.Bytes.Load(), l.Net.Written.Load()
	f()
	return l.store.Bytes.Load() - store, l.Net.Written.Load() - links
}

// A person's step costs no more in a lecture of four times the size. BenchmarkLecture in e2e/cluster has the full sizes.
func TestBytesOfALecture(t *testing.T) {
	t.Parallel()
	small := map[string][2]int64{}
	for _, size := range []int64{50, 200} {
		withLecture(t, int(size), 1, func(l *lecture) {
			step := func(name string, f func()) {
				store, links := l.measure(f)
				store, links = store/size, links/size
				t.Logf("%s among %d: %d bytes of the store and %d of the links for each person", name, size, store, links)
				if was, ok := small[name]; ok && (4*store > 5*was[0] || 4*links > 5*was[1]) {
					t.Errorf("%s: want at most a quarter more than %d", name, was)
				}
				small[name] = [2]int64{store, links}
			}
			step("knock", func() { l.spread(time.Second, l.knock) })
			for _, b := range bursts {
				step(b.name, func() { l.play(b, time.Second) })
			}
		})
	}
}

// For two minutes, a room stores the clients that have lost their connections. Visits then cost one write a second.
func TestBytesOfVisitsAfterAMassLoss(t *testing.T) {
	t.Parallel()
	const size, attendanceBytes = 100, 600
	withLecture(t, size, 1, func(l *lecture) {
		l.check(l.host.Do(l.t.Context(), bridge.SetWaitingRoom{}))
		l.spread(time.Second, l.knock)
		l.spread(0, func(i int) error { return l.guests[i].Leave(l.t.Context(), bridge.ByLoss) })
		visit := func(i int) error {
			l.check(l.knock(i))
			time.Sleep(1500 * time.Millisecond) // virtual time
			return l.guests[i].Leave(l.t.Context(), bridge.ByLoss)
		}
		for _, row := range []struct{ visitors, writes int64 }{{20, 4}, {1, 3}} {
			l.guests = l.guests[:row.visitors]
			store, links := l.measure(func() { l.spread(time.Second, visit) })
			t.Logf("%d visits: %d bytes of the store and %d of the links", row.visitors, store, links)
			if most := row.writes * size * attendanceBytes; store > most || links > most/2 {
				t.Errorf("want at most %d bytes, and half of that", most)
			}
		}
		if store, _ := l.measure(func() { time.Sleep(2 * time.Minute) }); store > 3*size*attendanceBytes { // virtual time
			t.Errorf("the end of the absences has written %d bytes", store)
		}
	})
}

// The host is on the next owner in one of the two runs, and on its edge in the other.
func TestOwnerStopsDuringABurst(t *testing.T) {
	t.Parallel()
	stops := map[string]func(*lecture){
		"crash": (*lecture).crash,
		"drain": func(l *lecture) { l.check(l.Nodes[0].Drain(l.t.Context(), true)) },
		"reset": func(l *lecture) { l.Net.Reset() },
	}
	for name, stop := range stops {
		for i, b := range bursts {
			for hostNode := 1; hostNode <= 2 && b.isIn != nil; hostNode++ {
				t.Run(fmt.Sprint(name, "/", b.name, "/", hostNode), func(t *testing.T) {
					withLecture(t, 30, hostNode, func(l *lecture) { l.interruptBurst(i, stop) })
				})
			}
		}
	}
}

func (l *lecture) interruptBurst(number int, stop func(*lecture)) {
	l.spread(time.Second, l.knock)
	for _, earlier := range bursts[:min(number, 2)] {
		l.play(earlier, 0)
	}
	time.AfterFunc(155*time.Millisecond, func() { stop(l) })
	l.play(bursts[number], 300*time.Millisecond)
	time.Sleep(10 * time.Second) // virtual time
	for i, s := range l.guests {
		if !bursts[number].isIn(l.store.FindAttendance(l.room, s.At.Self.ID)) {
			l.t.Errorf("the next owner has lost the decision of guest %d", i)
		}
	}
}

func TestSingleDecisionsAreNotDelayed(t *testing.T) {
	t.Parallel()
	withLecture(t, 200, 1, func(l *lecture) {
		expect := func(writes time.Duration, s *bridge.Session, c bridge.Command) {
			start := time.Now()
			l.check(s.Do(l.t.Context(), c))
			if took := time.Since(start); took > writes*bridgetest.WriteTime {
				t.Errorf("%T took %s", c, took)
			}
		}
		l.spread(time.Second, l.knock)
		for _, s := range l.guests[:20] { // like a script that awaits each response
			expect(1, l.host, bridge.Admit{Target: s.At.Self.ID, OK: true})
		}
		banned := l.guests[20].At.Self.ID
		l.guests = l.guests[:20]
		l.play(bursts[1], 0)
		expect(1, l.guests[0], bridge.SetConsent{Consent: bridge.ConsentNo})
		time.AfterFunc(205*time.Millisecond, func() { expect(2, l.host, bridge.Kick{Target: banned, Ban: true}) }) // after the running write
		time.AfterFunc(405*time.Millisecond, func() { expect(2, l.guests[0], bridge.SetConsent{Consent: bridge.ConsentNo}) })
		l.play(burst{command: byGuest(bridge.SetConsent{Consent: bridge.ConsentYes})}, 600*time.Millisecond)
	})
}

func TestLookupOmitsMirroredAssignments(t *testing.T) {
	t.Parallel()
	withLecture(t, 50, 1, func(l *lecture) {
		l.check(l.host.Do(l.t.Context(), bridge.SetWaitingRoom{}))
		l.spread(time.Second, l.knock)
		plan := bridge.GroupPlan{Group: bridge.Group{Name: "All"}}
		for _, s := range l.guests {
			plan.Members = append(plan.Members, s.At.Self.ID)
		}
		for i, c := range []bridge.Command{bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}}, bridge.AssignGroup{Target: plan.Members[0]}} {
			l.check(l.host.Do(l.t.Context(), c))
			var info bridge.Info
			_, links := l.measure(func() { info, _ = l.Nodes[2].Lookup(l.t.Context(), l.room) })
			if !info.Breakouts.IsOpen() || len(info.Breakouts.Assigned) != len(l.guests)-i || links > 1500 {
				t.Errorf("after %T, a lookup takes %d bytes, and returns %v", c, links, info.Breakouts)
			}
		}
	})
}

func TestSeriesOfKicksSurvivesACrash(t *testing.T) {
	t.Parallel()
	withLecture(t, 40, 1, func(l *lecture) {
		l.spread(time.Second, l.knock)
		l.play(bursts[0], 0)
		l.play(bursts[1], 0)
		var series bridge.Series
		for _, s := range l.guests[:10] {
			l.check(l.host.Do(series.Bind(l.t.Context()), bridge.Kick{Target: s.At.Self.ID}))
		}
		l.crash()
		l.check(series.Wait())
		for i := range 10 {
			if err := l.knock(i); err != nil || !l.guests[i].At.Waiting {
				t.Errorf("guest %d does not wait after its kick: %v", i, err)
			}
		}
	})
}
