package livekit_test

import (
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

func (w *world) moveAnnFromOffice(to string) {
	if err := w.callMoveFrom("office", to, "ann", to); err != nil {
		w.T.Fatal(err)
	}
	settle()
}

func (p *testClient) expectJoinedRoom(want string) {
	p.w.T.Helper()
	if got := lastReceived(p, (*livekit.SignalResponse).GetJoin).GetRoom().GetName(); got != want {
		p.w.T.Errorf("%s has joined %q, want %q", p.name, got, want)
	}
}

func TestMissedMoveHoldsAfterAReconnect(t *testing.T) {
	forEachInterruption(t, func(w *world, _ *guest, ann *testClient, interrupt func()) {
		w.guest("Olga", inOffice)
		old := ann.refreshedToken()
		if err := w.moveWith("office", "ann", "office"); err != nil {
			w.T.Fatal(err)
		}
		interrupt()
		if leave := lastReceived(w.connect("ann", resumePath, old), (*livekit.SignalResponse).GetLeave); !leave.GetCanReconnect() {
			w.T.Errorf("the resume got %v, want a full reconnect", leave)
		}
		for range 2 {
			w.connect("ann", joinPath, old).expectJoinedRoom("office")
		}
		for room, want := range map[bridge.RoomID]int{"r": 1, "office": 2} {
			if info, err := w.Rooms.Lookup(w.T.Context(), room); err != nil || info.Members != want {
				w.T.Errorf("%s has %d participants, want %d: %v", room, info.Members, want, err)
			}
		}
	})
}

func TestAfterAMissedMove(t *testing.T) {
	for name, test := range map[string]func(w *world, olga *guest, first, old string){
		"locked": func(w *world, olga *guest, _, old string) {
			olga.do(bridge.Lock{On: true})
			w.connect("ann", joinPath, old).expectJoinedRoom("office")
			if e, _ := last[bridge.Joined](olga); e.P.Role != bridge.Speaker {
				w.T.Errorf("the administrator of the first room has the role %d", e.P.Role)
			}
		},
		"moved on": func(w *world, _ *guest, _, old string) {
			w.moveAnnFromOffice("hall")
			w.connect("ann", joinPath, old).expectJoinedRoom("hall")
		},
		"moved back": func(w *world, _ *guest, _, old string) {
			w.moveAnnFromOffice("r")
			w.connect("ann", joinPath, old).expectJoinedRoom("r")
		},
		"kicked": func(w *world, olga *guest, _, old string) {
			olga.do(bridge.Kick{Target: olga.lastJoinedID()})
			leave := lastReceived(w.connect("ann", resumePath, old), (*livekit.SignalResponse).GetLeave)
			if leave.GetReason() != livekit.DisconnectReason_PARTICIPANT_REMOVED {
				w.T.Errorf("the resume got %v", leave)
			}
		},
		"the user joins again": func(w *world, _ *guest, first, _ string) {
			ann := w.connect("ann", joinPath, first)
			ann.expectJoinedRoom("r")
			ann.reconnect().expectJoinedRoom("r")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(w *world) {
				w.guest("Mo")
				olga, first := w.guest("Olga", inOffice), token(t, "ann", func(g *auth.VideoGrant) { g.RoomAdmin = true })
				old := w.connect("ann", joinPath, first).refreshedToken()
				if err := w.moveWith("office", "ann", "office"); err != nil {
					w.T.Fatal(err)
				}
				test(w, olga, first, old)
			})
		})
	}
}

func TestAnotherTokenDoesNotFollowAMove(t *testing.T) {
	inBubble(t, func(w *world) {
		other := w.join("ann").refreshedToken()
		time.Sleep(time.Second) // virtual time
		w.join("ann")
		if err := w.moveWith("office", "ann", "office"); err != nil {
			w.T.Fatal(err)
		}
		w.connect("ann", joinPath, other).expectJoinedRoom("r")
	})
}
