package bridge_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

func nthVisitor(i int) bridge.JoinRequest {
	req := guestAt(fmt.Sprint("Visitor ", i), fmt.Sprintf("10.1.%d.%d", i/250, i%250))
	req.Key, req.Shows = bridge.Secret(fmt.Sprint("the key of visitor ", i)), bridge.ShowsPolls
	return req
}

// visit admits the visitors from first to last, who run the commands and disconnect. It returns the ID of the first one.
func (r *attendedRoom) visit(first, last int, commands ...bridge.Command) (id bridge.ParticipantID) {
	for i := first; i <= last; i++ {
		s := r.admit(nthVisitor(i))
		if i == first {
			id = s.At.Self.ID
		}
		r.do(s, commands...)
		s.Leave(r.Context(), bridge.ByLoss)
		r.host.Drain(r.Context())
	}
	time.Sleep(2 * time.Second) // virtual time
	synctest.Wait()
	return id
}

func (r *attendedRoom) storedBytes() int {
	rec, _ := r.store.Read(r.Context(), "room")
	data, err := json.Marshal(rec.Checkpoint)
	expectCode(r.T, err, 0)
	return len(data)
}

func TestEarlierVisitorsAreNotRewritten(t *testing.T) {
	inAttendedRoom(t, "size", func(r *attendedRoom) {
		r.visit(0, 0, bridge.EndAdmission{})
		first := r.storedBytes()
		r.visit(1, 300, bridge.SetConsent{Consent: bridge.ConsentYes}, bridge.EndAdmission{})
		if last := r.storedBytes(); last > 10*first {
			r.Errorf("the checkpoint has grown from %d to %d bytes", first, last)
		}
	})
	inAttendedRoom(t, "a class returns after a crash", func(r *attendedRoom) {
		r.visit(1, 200)
		r.restart()
		for i := 1; i <= 200; i++ {
			if r.join(nthVisitor(i)).At.Waiting {
				r.Fatalf("visitor %d waits", i)
			}
		}
	})
	inAttendedRoom(t, "a vote survives a crash", func(r *attendedRoom) {
		vote := bridge.Vote{Poll: bridge.NewMessageID(), Choices: []int{0}, Once: true}
		r.do(r.host, bridge.StartPoll{ID: vote.Poll, Topic: "Lunch?", Choices: []string{"yes", "no"}, Duration: time.Minute})
		r.visit(0, 0, vote, bridge.EndAdmission{})
		r.visit(1, 50, bridge.EndAdmission{})
		r.restart()
		expectCode(r.T, r.admit(nthVisitor(0)).Do(r.Context(), vote), bridge.Exists)
	})
	inAttendedRoom(t, "an objection survives a crash", func(r *attendedRoom) {
		r.visit(0, 0, bridge.SetConsent{Consent: bridge.ConsentNo}, bridge.EndAdmission{})
		time.Sleep(2 * time.Hour) // virtual time
		r.visit(1, 50, bridge.EndAdmission{})
		r.restart()
		if r.join(nthVisitor(0)).At.Self.Consent != bridge.ConsentNo {
			r.Error("the objection is lost")
		}
	})
}

// After a shutdown the checkpoint lists all visitors, as those of 0.6.0 always do.
func TestBanOfAnEarlierVisitor(t *testing.T) {
	for name, c := range map[string]struct {
		later     int
		interrupt func(*attendedRoom)
	}{
		"running":  {50, func(*attendedRoom) {}},
		"handover": {50, (*attendedRoom).failOver},
		"crash":    {19, (*attendedRoom).restart},
		"shutdown": {50, func(r *attendedRoom) {
			r.rooms.Close(r.Context())
			r.restart()
		}},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			id := r.visit(0, c.later, bridge.EndAdmission{})
			c.interrupt(r)
			r.do(r.host, bridge.Kick{Target: id, Ban: true})
			_, err := r.rooms.Join(r.Context(), nthVisitor(0))
			expectCode(r.T, err, bridge.Banned)
		})
	}
}

func TestCrashDuringABreak(t *testing.T) {
	for name, grant := range map[string]bridge.Grant{"chat limit": {}, "expired link": guestWithLink().Grant} {
		synctest.Test(t, func(t *testing.T) {
			r := &attendedRoom{T: t, store: &memoryCheckpoints{}}
			start := func() {
				r.store = r.store.afterCrash()
				r.rooms = newLocal(t, bridge.LocalConfig{Checkpoints: r.store})
				settings := bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}
				expectCode(t, r.rooms.Create(t.Context(), bridge.Spec{ID: "room", Keep: true, Settings: settings, HidesEarlierChat: grant.ID == ""}), 0)
				r.joinHost()
			}
			if grant.ID != "" {
				grant.Expires = time.Now().Add(time.Minute)
			}
			admit := func(i int) *bridge.Session {
				req := nthVisitor(i)
				req.Grant = grant
				return r.admit(req)
			}
			start()
			var class []*bridge.Session
			for i := range 40 {
				class = append(class, admit(i))
			}
			time.Sleep(time.Second) // virtual time
			for _, s := range class {
				s.Leave(t.Context(), bridge.ByWish)
			}
			time.Sleep(15 * time.Minute) // virtual time
			start()
			id := admit(0).At.Self.ID
			if grant.ID == "" && r.participants()[id].Chat.PriorUntil == 0 {
				t.Errorf("%s: the earlier stay is lost", name)
			}
		})
	}
}
