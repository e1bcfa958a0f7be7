package bridge_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// returnRoom is an open room with a host and a guest whose client reconnects by itself.
type returnRoom struct {
	attendedRoom
	spec  bridge.Spec
	req   bridge.JoinRequest // of the guest
	guest *bridge.Session
	group *memoryCheckpoints
}

// twoCheckpoints stores the records of a room and of one breakout group.
type twoCheckpoints struct {
	*memoryCheckpoints
	group *memoryCheckpoints
}

func (c twoCheckpoints) storeOf(room bridge.RoomID) *memoryCheckpoints {
	if isGroupRoom(room) {
		return c.group
	}
	return c.memoryCheckpoints
}

func (c twoCheckpoints) Read(ctx context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	return c.storeOf(room).Read(ctx, "")
}

func (c twoCheckpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	return c.storeOf(room).Replace(ctx, "", rec, expires)
}

func inReturnRoom(t *testing.T, name string, keepChat int, test func(*returnRoom)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &returnRoom{attendedRoom: attendedRoom{T: t, store: &memoryCheckpoints{}}, group: &memoryCheckpoints{}, req: alex("key", "")}
			r.spec = bridge.Spec{ID: "room", Keep: true, Settings: bridge.Settings{Default: bridge.Speaker, KeepChat: keepChat}}
			r.crash()
			r.say("earlier")
			r.req.ID = bridge.NewParticipantID()
			r.req.Shows = bridge.ShowsPrivateChat | bridge.ConfirmsChat | bridge.AppendsChat | bridge.KeepsHand
			r.guest = r.join(r.req)
			r.req.Reconnects = r.guest.At.Self.Joined
			r.say("seen")
			r.receive()
			test(r)
		})
	})
}

func (r *returnRoom) crash() {
	time.Sleep(2 * time.Second) // virtual time: the checkpoint is written
	r.store = r.store.afterCrash()
	r.group = r.group.afterCrash()
	r.rooms = newLocal(r.T, bridge.LocalConfig{Checkpoints: twoCheckpoints{r.store, r.group}})
	expectCode(r.T, r.rooms.Create(r.Context(), r.spec), 0)
	r.joinHost()
}

// receive returns the guest's new messages, and confirms them.
func (r *returnRoom) receive() string {
	texts := r.readChat(r.guest)
	r.guest.MarkChat()
	r.guest.ConfirmChat(r.Context())
	return texts
}

func (r *returnRoom) expectChat(want string) {
	r.Helper()
	if got := r.receive(); got != want {
		r.Errorf("the guest received %q, want %q", got, want)
	}
}

func (r *returnRoom) reconnect() { r.guest = r.join(r.req) }

func (r *returnRoom) whisper(text string) {
	r.do(r.host, bridge.Say{ID: bridge.NewMessageID(), To: r.req.ID, Text: text})
}

func (r *returnRoom) openGroup(members ...bridge.ParticipantID) {
	r.do(r.host, bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "red"}, Members: members}}})
	r.readChat(r.host)
	r.readChat(r.guest)
}

func (r *returnRoom) countNotices(s *bridge.Session, kind bridge.NoticeKind) (n int) {
	events, _ := s.Drain(r.Context())
	for _, d := range eventsOf[bridge.Data](events) {
		if d.AsNotice().Kind == kind {
			n++
		}
	}
	return n
}

// waitForUnconfirmed returns the number of private messages about which the host gets a notice.
func (r *returnRoom) waitForUnconfirmed() int {
	r.readChat(r.host)
	time.Sleep(bridge.DeliveryTimeout) // virtual time
	return r.countNotices(r.host, bridge.NoticeUnconfirmed)
}

// interruptions happen while the guest's connection is stalled. Each ends with the guest's return.
var interruptions = map[string]func(*returnRoom){
	"a new connection": (*returnRoom).reconnect,
	"a timeout": func(r *returnRoom) {
		r.guest.Leave(r.Context(), bridge.ByLoss)
		r.reconnect()
	},
	"a resumption": func(r *returnRoom) {
		var err error
		r.guest, err = r.rooms.Resume(r.Context(), r.guest.Detach(r.Context(), time.Minute))
		expectCode(r.T, err, 0)
	},
	"another node": func(r *returnRoom) {
		r.guest = r.join(bridge.JoinRequest{Room: "room", ID: r.req.ID, Again: true})
	},
	"two attempts": func(r *returnRoom) {
		r.reconnect()
		r.readChat(r.guest)
		r.reconnect()
	},
}

func TestReturnDeliversMissedChatOnce(t *testing.T) {
	places := map[string]struct{ before, during func(*returnRoom) }{
		"main room": {func(*returnRoom) {}, func(*returnRoom) {}},
		"group":     {func(r *returnRoom) { r.openGroup(r.host.At.Self.ID, r.req.ID) }, func(*returnRoom) {}},
		"moved out": {func(*returnRoom) {}, func(r *returnRoom) {
			r.openGroup(r.req.ID)
			r.say("elsewhere")
		}},
		"moved back": {func(r *returnRoom) { r.openGroup(r.host.At.Self.ID, r.req.ID) }, func(r *returnRoom) {
			r.do(r.host, bridge.CloseBreakouts{})
			r.readChat(r.guest)
		}},
	}
	for name, interrupt := range interruptions {
		for where, place := range places {
			for _, keep := range []int{0, 20} {
				inReturnRoom(t, name+"/"+where, keep, func(r *returnRoom) {
					place.before(r)
					r.say("public")
					time.Sleep(time.Second) // virtual time
					r.whisper("private")
					r.readChat(r.guest) // written to the dead connection
					place.during(r)
					interrupt(r)
					r.expectChat("public private")
					interrupt(r)
					r.expectChat("")
					if n := r.waitForUnconfirmed(); n != 0 {
						r.Errorf("the sender of a delivered message got %d notices", n)
					}
				})
			}
		}
	}
}

func TestReturnToAnotherInstance(t *testing.T) {
	inReturnRoom(t, "handover", 0, func(r *returnRoom) {
		r.whisper("private")
		r.guest.Leave(r.Context(), bridge.ByShutdown)
		r.say("before")
		r.failOver()
		r.say("after")
		r.reconnect()
		r.expectChat("private before after")
	})
	for name, command := range map[string]bridge.Command{"no checkpoint": bridge.RaiseHand{}, "checkpoint": bridge.RaiseHand{Up: true}} {
		inReturnRoom(t, name, 0, func(r *returnRoom) {
			r.do(r.guest, command)
			r.crash()
			r.say("after")
			r.reconnect()
			r.expectChat("after")
		})
	}
}

func TestOnlyTheSameClientContinuesItsStay(t *testing.T) {
	for name, change := range map[string]func(*bridge.JoinRequest){
		"a namesake":           func(req *bridge.JoinRequest) { req.ID, req.Key = bridge.NewParticipantID(), "other" },
		"a reloaded page":      func(req *bridge.JoinRequest) { req.ID, req.Reconnects = bridge.NewParticipantID(), time.Time{} },
		"a join with the ID":   func(req *bridge.JoinRequest) { req.Reconnects = time.Time{} },
		"another user with it": func(req *bridge.JoinRequest) { req.User = "other" },
	} {
		for keep, want := range map[int]string{0: "", 20: "earlier seen public"} {
			inReturnRoom(t, name, keep, func(r *returnRoom) {
				r.do(r.guest, bridge.RaiseHand{Up: true})
				r.say("public")
				r.whisper("private")
				r.guest.Leave(r.Context(), bridge.ByLoss)
				change(&r.req)
				r.reconnect()
				r.expectChat(want)
				interruptions["a resumption"](r)
				r.expectChat("")
				if n := r.waitForUnconfirmed(); n != 1 || !r.guest.At.Self.Hand.IsZero() {
					r.Errorf("the sender got %d notices, want 1; hand: %v", n, r.guest.At.Self.Hand)
				}
			})
		}
	}
}

func TestWaitingClientMissesNoChat(t *testing.T) {
	for keep, want := range map[int]string{0: "", 20: "meanwhile"} {
		inReturnRoom(t, "sent back", keep, func(r *returnRoom) {
			r.do(r.host, bridge.SendToWaiting{Target: r.req.ID})
			r.say("meanwhile")
			r.guest = r.admit(r.req)
			r.expectChat(want)
		})
	}
}

func TestReturnRespectsTheReadersOfAMessage(t *testing.T) {
	inReturnRoom(t, "federated", 20, func(r *returnRoom) {
		r.do(r.host, bridge.Say{ID: bridge.NewMessageID(), Text: "included", Except: []bridge.ParticipantID{bridge.NewParticipantID()}})
		r.do(r.host, bridge.Say{ID: bridge.NewMessageID(), Text: "excluded", Except: []bridge.ParticipantID{r.req.ID}})
		r.reconnect()
		r.expectChat("included")
		r.reconnect()
		r.expectChat("")
	})
}

func TestMissedChatIsBounded(t *testing.T) {
	inReturnRoom(t, "bytes", 0, func(r *returnRoom) {
		for range 10 {
			time.Sleep(time.Second) // virtual time
			r.say(strings.Repeat("x", 250_000))
			r.whisper(strings.Repeat("y", 250_000))
		}
		r.reconnect()
		if n := r.countNotices(r.guest, bridge.NoticeMissedChat); n != 1 {
			r.Errorf("got %d notices of the gap, want 1", n)
		}
		r.reconnect()
		if n := len(strings.Fields(r.receive())); n != 8 {
			r.Errorf("got %d messages, want 1 MiB of each kind", n)
		}
		if n := r.waitForUnconfirmed(); n != 6 {
			r.Errorf("the sender got %d notices, want one for each evicted message", n)
		}
	})
	inReturnRoom(t, "time", 0, func(r *returnRoom) {
		r.whisper("private")
		time.Sleep(3 * time.Minute) // virtual time
		r.reconnect()
		r.expectChat("")
	})
}

func TestReturnKeepsTheHand(t *testing.T) {
	for name, x := range map[string]struct {
		meanwhile func(*returnRoom)
		stays     bool
	}{
		"a stall":    {func(*returnRoom) {}, true},
		"a crash":    {(*returnRoom).crash, true},
		"a failover": {(*returnRoom).failOver, true},
		"a protocol": {func(r *returnRoom) { r.req.Shows &^= bridge.KeepsHand }, false},
		"a leave":    {func(r *returnRoom) { r.guest.Leave(r.Context(), bridge.ByWish) }, false},
		"lowered": {func(r *returnRoom) {
			r.guest.Leave(r.Context(), bridge.ByLoss)
			r.do(r.host, bridge.LowerHands{})
		}, false},
	} {
		for _, inGroup := range []bool{false, true} {
			if inGroup && name == "a failover" { // it hands over only the main room
				continue
			}
			inReturnRoom(t, name, 0, func(r *returnRoom) {
				if inGroup {
					r.openGroup(r.host.At.Self.ID, r.req.ID)
				}
				raised := time.Now()
				r.do(r.guest, bridge.RaiseHand{Up: true})
				r.receive()
				time.Sleep(3 * time.Second) // virtual time
				x.meanwhile(r)
				r.reconnect()
				if !x.stays {
					raised = time.Time{}
				}
				if own, listed := r.guest.At.Self.Hand, r.participants()[r.req.ID].Hand; !own.Equal(raised) || !listed.Equal(raised) {
					r.Errorf("the hand is %v for the guest and %v for the main room, want %v", own, listed, raised)
				}
			})
		}
	}
}

func TestReconnectDoesNotUndoAKick(t *testing.T) {
	for name, meanwhile := range map[string]func(*returnRoom){"running": func(*returnRoom) {}, "crash": (*returnRoom).crash} {
		inReturnRoom(t, name, 0, func(r *returnRoom) {
			r.do(r.host, bridge.Kick{Target: r.req.ID})
			meanwhile(r)
			if _, err := r.rooms.Join(r.Context(), r.req); !bridge.IsKicked(err) {
				r.Fatalf("the reconnection returned %v", err)
			}
			manual := r.req
			manual.Reconnects = time.Time{}
			r.join(manual).Leave(r.Context(), bridge.ByLoss)
			r.reconnect()
		})
	}
}

func TestDrainedClientInAGroupLearnsThatItCanReconnect(t *testing.T) {
	inReturnRoom(t, "dismissed", 0, func(r *returnRoom) {
		r.openGroup(r.req.ID)
		for _, s := range r.rooms.Sessions() {
			expectCode(r.T, s.Dismiss(r.Context()), 0)
		}
		events, _ := r.guest.Drain(r.Context())
		if got := eventsOf[bridge.Ended](events); len(got) != 1 || got[0].Reason != bridge.ByShutdown {
			r.Errorf("got %+v, want the shutdown", got)
		}
	})
}

// delayedGroupJoin runs meanwhile before a session's join of a breakout group arrives.
type delayedGroupJoin struct {
	*bridge.Local
	meanwhile func()
}

func (d delayedGroupJoin) AddMember(ctx context.Context, req bridge.JoinRequest, out *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
	if req.Parent != "" {
		d.meanwhile()
	}
	return d.Local.AddMember(ctx, req, out)
}

func TestReplacedSessionDoesNotDisplaceItsSuccessorFromAGroup(t *testing.T) {
	inReturnRoom(t, "during the move", 0, func(r *returnRoom) {
		var err error
		r.guest, err = r.rooms.JoinAt(r.Context(), delayedGroupJoin{r.rooms, r.reconnect}, r.req)
		expectCode(r.T, err, 0)
		r.openGroup(r.req.ID)
		if _, err := r.guest.Drain(r.Context()); err != nil || r.guest.At.Group.Name != "red" {
			r.Errorf("the new session is in %q, and has the error %v", r.guest.At.Group.Name, err)
		}
	})
}

func TestReturnKeepsAGivenName(t *testing.T) {
	inReturnRoom(t, "no name in the join", 0, func(r *returnRoom) {
		r.do(r.host, bridge.Amend{Target: r.req.ID, Name: "Alexandra"})
		r.req.Name = ""
		r.reconnect()
		r.do(r.guest, bridge.Rename{Name: "Alex"})
		if first, now := r.guest.At.Self.Name, r.participants()[r.req.ID].Name; first != "Alexandra" || now != first {
			r.Errorf("the name is %q and then %q", first, now)
		}
	})
}

func TestOtherRoomsGetANewName(t *testing.T) {
	inReturnRoom(t, "both directions", 0, func(r *returnRoom) {
		r.openGroup(r.req.ID)
		for from, to := range map[*bridge.Session]*bridge.Session{r.host: r.guest, r.guest: r.host} {
			r.do(from, bridge.Rename{Name: "Kim"})
			events, _ := to.Drain(r.Context())
			if got := eventsOf[bridge.ChangedElsewhere](events); len(got) != 1 || got[0].P.Name != "Kim" {
				r.Errorf("got %+v", got)
			}
		}
	})
}

func TestStoppedCameraStaysOffAfterAReconnection(t *testing.T) {
	for name, test := range map[string]struct {
		inGroup   bool
		meanwhile func(*returnRoom)
		want      bridge.TrackState
	}{
		"a stalled connection": {false, func(*returnRoom) {}, bridge.Muted},
		"twice":                {false, (*returnRoom).reconnect, bridge.Muted},
		"a crash":              {false, (*returnRoom).crash, bridge.Muted},
		"in a group":           {true, func(r *returnRoom) { r.receive() }, bridge.Muted},
		"turned on again": {false, func(r *returnRoom) {
			r.receive()
			_ = r.guest.Do(r.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: "/camera on"})
		}, bridge.Live},
	} {
		inReturnRoom(t, name, 0, func(r *returnRoom) {
			r.req.Shows |= bridge.CameraByChat | bridge.NoUnmuteSignal
			r.reconnect()
			if test.inGroup {
				r.openGroup(r.host.At.Self.ID, r.req.ID)
			}
			r.publishCamera()
			r.do(r.host, bridge.StopCamera{Target: r.req.ID})
			test.meanwhile(r)
			r.reconnect()
			if got := r.publishCamera(); got != test.want {
				r.Errorf("the video is %v, want %v", got, test.want)
			}
		})
	}
}

// publishCamera returns the state in which the host gets the guest's new video.
func (r *returnRoom) publishCamera() bridge.TrackState {
	r.do(r.guest, bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Video: bridge.Live}})
	events, _ := r.host.Drain(r.Context())
	return eventsOf[bridge.Published](events)[0].Pub.Video
}
