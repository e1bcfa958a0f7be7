package bridge_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// overloadedRoom is an attendedRoom whose first node has writes that time out.
type overloadedRoom struct {
	attendedRoom
	outcome atomic.Int64
}

func inOverloadedRoom(t *testing.T, test func(*overloadedRoom)) {
	synctest.Test(t, func(t *testing.T) {
		r := &overloadedRoom{attendedRoom: attendedRoom{T: t, store: &memoryCheckpoints{}}}
		plan := func(isWrite bool) (bridgetest.Outcome, time.Duration) {
			if !isWrite {
				return bridgetest.Succeeds, 0
			}
			return bridgetest.Outcome(r.outcome.Load()), 0
		}
		r.rooms = newLocal(t, bridge.LocalConfig{Checkpoints: &bridgetest.OverloadedCheckpoints{Checkpoints: r.store, Life: t.Context(), Plan: plan}})
		spec := bridge.Spec{ID: "room", Keep: true, Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}}
		expectCode(t, r.rooms.Create(t.Context(), spec), 0)
		r.joinHost()
		test(r)
	})
}

func (r *overloadedRoom) setWrites(o bridgetest.Outcome) {
	synctest.Wait()
	r.outcome.Store(int64(o))
}

// mirror returns the state that an edge has.
func (r *overloadedRoom) mirror() bridge.State { return (&split{T: r.T}).state(r.rooms) }

// reopen continues the room on a node with a working database, and waits until it has read the store.
func (r *overloadedRoom) reopen(s bridge.State) {
	r.rooms = newLocal(r.T, bridge.LocalConfig{Checkpoints: r.store})
	expectCode(r.T, r.rooms.Reopen(s), 0)
	r.joinHost()
	after(10 * time.Second)
}

func (r *overloadedRoom) leave(s *bridge.Session) {
	r.do(s, bridge.EndAdmission{})
	expectCode(r.T, s.Leave(r.Context(), bridge.ByWish), 0)
}

func TestOutdatedCheckpointDoesNotUndoDepartures(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		guest := func(i int) bridge.JoinRequest {
			return withName(alex(bridge.Secret(fmt.Sprint(i)), ""), fmt.Sprint("Guest ", i))
		}
		var all []*bridge.Session
		for i := range 30 {
			all = append(all, r.admit(guest(i)))
		}
		r.setWrites(bridgetest.Lost)
		for _, s := range all {
			r.leave(s)
		}
		r.reopen(r.mirror())
		for i := range all {
			equal(r.T, guest(i).Name+" waits", r.join(guest(i)).At.Waiting, true)
		}
	})
}

// The mirror and the store disagree about a guest, and either can be the outdated one.
func TestDepartureInOneCopy(t *testing.T) {
	req := alex("key", "")
	for name, row := range map[string]struct {
		steps func(*overloadedRoom, *bridge.Session)
		waits bool
	}{
		"has not closed its connection yet": {func(r *overloadedRoom, s *bridge.Session) { r.do(s, bridge.EndAdmission{}) }, true},
		"knocks again":                      {func(r *overloadedRoom, s *bridge.Session) { r.leave(s); r.join(req) }, true},
		"is admitted again":                 {func(r *overloadedRoom, s *bridge.Session) { r.leave(s); r.admit(req) }, false},
		"closes a second tab":               {func(r *overloadedRoom, _ *bridge.Session) { r.leave(r.join(req)) }, false},
		"leaves after a reload": {func(r *overloadedRoom, s *bridge.Session) {
			expectCode(r.T, s.Leave(r.Context(), bridge.ByLoss), 0)
			r.leave(r.join(req))
		}, true},
		"returns while the waiting room is off": {func(r *overloadedRoom, s *bridge.Session) {
			r.leave(s)
			r.do(r.host, bridge.SetWaitingRoom{})
			r.join(req)
			r.do(r.host, bridge.SetWaitingRoom{On: true})
		}, false},
	} {
		for _, outdated := range []string{"mirror", "store"} {
			t.Run(name+"/"+outdated, func(t *testing.T) {
				inOverloadedRoom(t, func(r *overloadedRoom) {
					s := r.admit(req)
					state := r.mirror()
					if outdated == "store" {
						r.setWrites(bridgetest.Lost)
					}
					row.steps(r, s)
					after(2 * time.Second)
					if outdated == "store" {
						state = r.mirror()
					}
					r.setWrites(bridgetest.Lost)
					r.reopen(state)
					equal(r.T, "waits", r.join(req).At.Waiting, row.waits)
				})
			})
		}
	}
}

func TestOutdatedMirrorKeepsASecondAdmission(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		r.leave(r.admit(alex("key", "")))
		state := r.mirror()
		r.admit(alex("key", ""))
		r.setWrites(bridgetest.Lost)
		r.reopen(state)
		equal(r.T, "waits", r.join(alex("key", "")).At.Waiting, false)
	})
}

func TestClaimDoesNotRenewAnExpiredAdmission(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		expectCode(r.T, r.admit(alex("key", "")).Leave(r.Context(), bridge.ByLoss), 0)
		after(3 * time.Minute)
		mirror := r.mirror()
		r.join(alex("key", ""))
		state := r.mirror()
		r.rooms = newLocal(r.T, bridge.LocalConfig{})
		expectCode(r.T, r.rooms.Reopen(state), 0)
		_, _, err := r.rooms.ClaimMembers(r.Context(), "room", claimsOf(state)[1:], []*bridge.Outbox{bridge.NewOutbox(0, nil)}, &mirror, nil)
		expectCode(r.T, err, 0)
		equal(r.T, "waits", r.join(alex("key", "")).At.Waiting, true)
	})
}

func TestOutdatedCopyDoesNotAdmitAClaimedGuestWhoHasLeft(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		s := r.admit(alex("key", ""))
		outdated := r.mirror()
		r.leave(s)
		mirror := r.mirror()
		r.join(alex("key", ""))
		claims := claimsOf(r.mirror())[1:]
		r.rooms = newLocal(r.T, bridge.LocalConfig{})
		expectCode(r.T, r.rooms.Reopen(mirror), 0)
		_, _, err := r.rooms.ClaimMembers(r.Context(), "room", claims, []*bridge.Outbox{bridge.NewOutbox(0, nil)}, &mirror, nil)
		expectCode(r.T, err, 0)
		_, _, err = r.rooms.ClaimMembers(r.Context(), "room", nil, nil, &outdated, nil)
		expectCode(r.T, err, 0)
		equal(r.T, "waits", r.join(alex("key", "")).At.Waiting, true)
	})
}

func TestResentAdmissionReachesAGuestOfTheFailedNode(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		waiting, gone := r.join(alex("key", "")), r.join(guestAt("Ben", "192.0.2.2"))
		expectCode(r.T, gone.Leave(r.Context(), bridge.ByWish), 0)
		state := r.mirror()
		state.Members = state.Members[:1] // the moderator's waiting list no longer has the guest
		r.setWrites(bridgetest.Lost)
		r.reopen(state)
		expectCode(r.T, r.host.Do(r.Context(), bridge.Admit{Target: gone.At.Self.ID, OK: true}), bridge.NotFound)
		r.do(r.host, bridge.Admit{Target: waiting.At.Self.ID, OK: true})
		equal(r.T, "waits", r.join(alex("key", "")).At.Waiting, false)
	})
}

func TestCommittedTimeoutDoesNotRestoreALapsedLock(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		r.setWrites(bridgetest.Committed)
		r.do(r.host, bridge.Lock{On: true})
		r.leave(r.host)
		equal(r.T, "locked when empty", r.mirror().Room.Locked, false)
		r.setWrites(bridgetest.Succeeds)
		after(5 * time.Second)
		equal(r.T, "locked after the next write", r.mirror().Room.Locked, false)
	})
}

func TestShutdownAfterACommittedTimeoutStoresTheLastState(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		r.setWrites(bridgetest.Committed)
		r.admit(alex("key", ""))
		ends := time.Now().Add(time.Hour)
		r.do(r.host, bridge.SetEnd{At: ends})
		r.setWrites(bridgetest.Succeeds)
		expectCode(r.T, r.rooms.Close(r.Context()), 0)
		r.restart()
		equal(r.T, "has the end time", r.host.At.Room.Ends.Equal(ends), true)
	})
}

// The previous owner repeats its last write when the next one has already stored the room.
func TestOwnerReplacesALateWriteOfItsPredecessor(t *testing.T) {
	inOverloadedRoom(t, func(r *overloadedRoom) {
		r.setWrites(bridgetest.Lost)
		r.admit(alex("key", ""))
		state, err := r.rooms.HandOver(r.Context(), "room")
		expectCode(r.T, err, 0)
		r.reopen(state)
		r.join(alex("key", ""))
		after(3 * time.Minute)
		r.setWrites(bridgetest.Succeeds)
		after(5 * time.Second)
		_, err = r.rooms.SyncRooms(r.Context(), 0)
		expectCode(r.T, err, 0)
		after(time.Second)
		present := 0
		for _, a := range r.store.afterCrash().saved.Checkpoint.Attendances {
			if a.Absence == (bridge.Absence{}) {
				present++
			}
		}
		equal(r.T, "stored as present", present, 2)
	})
}

// Changes reports none, so a test passes the cursor 0 to SyncRooms.
func (*memoryCheckpoints) Changes(context.Context, int64) (epochs map[bridge.RoomID]int64, next int64, err error) {
	return nil, 0, nil
}
