package guards

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/all"
	lobby "dragoman/dialects/lobby/meeting"
)

// clientTables returns dialectTables and a table for the meeting view.
func clientTables() map[string]*dialectTable {
	tables := maps.Clone(dialectTables)
	tables[lobby.Name] = &dialectTable{name: lobby.Name, enter: lobbyEnter, react: lobbyReact, routes: lobbyRoutes()}
	return tables
}

// visibleClientTables is like clientTables, but each client enters as a visible participant.
func visibleClientTables() map[string]*dialectTable {
	tables := clientTables()
	tables["nkmedia"] = &dialectTable{name: "nkmedia", react: nkReact, enter: func(p *person) {
		nkEnter(p) // a listener is hidden
		nkStartPublishing(p, "false")
	}}
	return tables
}

// createRequests holds each dialect's request for a new room. It is nil if a client can only join.
var createRequests = map[string]func(*person){
	"ahoy": func(p *person) {
		p.send(`{"messageType":"CONFERENCE_CREATE_request","conferenceID":"$room","transactionID":"2"}`)
	},
	"asn":     nil,
	"k3k":     func(p *person) { p.request("POST /v1/names", "", `{"name":"`+string(p.s.room)+`"}`) },
	"livekit": nil,
	"nkmedia": nkDo("media/conf/create", `"class":"sfu","conf_id":"$room"`),
	"spreed":  nil,
}

// The doctor reports from Policy whether visitors can create rooms, and recommends "create: false" against that.
func TestVisitorsCreateRooms(t *testing.T) {
	for _, e := range all.List() {
		d := e.New()
		for site, configure := range map[string]func(any) error{"default": func(any) error { return nil }, "closed": disableCreation} {
			t.Run(d.Name()+"/"+site, func(t *testing.T) {
				inBubble(t, func(n *node) {
					declared := d.Policy(dialects.Env{Config: configure}).Guests.Create != nil
					created := visitorCreatesRoom(n, d.Name())
					if created != declared {
						n.t.Errorf("a visitor has created a room: %t; Policy must report that in Guests.Create", created)
					}
					if created && site == "closed" {
						n.t.Error("a visitor has created a room: Config needs a field Create that prevents it")
					}
				}, func(env *dialects.Env) { env.Dev, env.Config = false, configure })
			})
		}
	}
}

// disableCreation applies "create: false" to a dialect's Config, if it has that key.
func disableCreation(section any) error {
	if create := reflect.ValueOf(section).Elem().FieldByName("Create"); create.IsValid() {
		create.SetBool(false)
	}
	return nil
}

// visitorCreatesRoom reports whether a client without an account gets a room by joining an unused name or by requesting it.
func visitorCreatesRoom(n *node, dialect string) bool {
	create, listed := createRequests[dialect]
	if !listed {
		n.t.Fatalf("createRequests lacks the dialect %s", dialect)
	}
	s := n.newFixture(dialectTables[dialect], nil)
	defer s.close()
	before := n.rooms.Rooms()
	s.room, s.actor.name, s.actor.guest = "unused", "eve", true
	s.table.enter(s.actor)
	if create != nil {
		create(s.actor)
	}
	return slices.ContainsFunc(n.rooms.Rooms(), func(id bridge.RoomID) bool { return !id.Internal() && !slices.Contains(before, id) })
}

// A user who has chosen to leave must pass the waiting room again.
func TestLeaveEndsAdmission(t *testing.T) {
	tables := visibleClientTables()
	for name, frames := range leaveFrames {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(tables[name], nil)
				defer s.close()
				s.table.enter(s.actor)
				waitingRoom(s)
				if len(s.others()) == 0 {
					n.t.Fatalf("the client has not joined%s", s.actor.recentFrames())
				}
				if name == "nkmedia" { // its user leaves by ending the sessions
					nkDo("media/session/destroy", `"session_id":"$own"`)(s.actor)
					nkDo("media/session/destroy", `"session_id":"$piet"`)(s.actor)
				}
				s.actor.leaveAbruptly(frames.request, frames.leave)
				<-time.After(30 * time.Second) // see EndAdmission.MayReload
				s.table.enter(s.actor)
				if _, ok := s.findByName("Ann"); !ok || len(s.others()) > 0 {
					n.t.Errorf("the client is not waiting after its leave: call Session.EndAdmission%s", s.actor.recentFrames())
				}
			})
		})
	}
}

// A moderator's mute stops the audio of a client that ignores the request.
func TestMuteHolds(t *testing.T) {
	for name, l := range clientTables() {
		for _, w := range l.routes {
			if !slices.Contains(w.does, mutes) {
				continue
			}
			t.Run(name, func(t *testing.T) {
				inBubble(t, func(n *node) {
					for _, shows := range []bridge.Features{bridge.ShowsMute, bridge.ShowsMute | bridge.NoUnmuteSignal} {
						s := n.newFixture(l, nil)
						_ = s.winnie.s.Leave(n.t.Context(), bridge.ByWish)
						s.winnie = s.join(bridge.JoinRequest{Name: "Winnie", Shows: shows})
						s.camera = s.winnie.publish(bridge.Camera)
						s.prepareCell(w, mutes, rule{moderator: true, secret: string(s.spec.Secrets[bridge.Moderator])})
						w.do(s.actor)
						if s.winnie.events(); n.media.Open(s.camera, bridge.Audio) {
							n.t.Errorf("%s leaves a client with %v audible: use moderate.Mute%s", w.request, shows, s.actor.recentFrames())
						}
						s.close()
					}
				})
			})
		}
	}
}

// A client whose admission is withdrawn before it enters keeps waiting, and enters after the next admission.
func TestWithdrawnAdmission(t *testing.T) {
	tables := visibleClientTables()
	tables["whip"] = &dialectTable{name: "whip", enter: withoutKey}
	for name, l := range tables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				for range 1000 { // usually the first withdrawal precedes the client's entry
					if withdrawAndAdmit(n, l) {
						return
					}
				}
				n.t.Error("the client has always entered before the withdrawal")
			})
		})
	}
}

// withdrawAndAdmit reports whether the withdrawal has preceded the client's entry.
func withdrawAndAdmit(n *node, l *dialectTable) bool {
	s := n.newFixture(l, func(spec *bridge.Spec) { spec.WaitingRoom = true })
	defer s.close()
	l.enter(s.actor)
	ann, ok := s.findByName("Ann")
	if !ok || len(s.others()) > 0 {
		n.t.Fatalf("the client is not waiting%s", s.actor.recentFrames())
	}
	s.winnie.clearEvents()
	if err := s.host.do(bridge.Admit{Target: ann.ID, OK: true}); err != nil {
		n.t.Fatal(err)
	}
	s.must(bridge.SendToWaiting{Target: ann.ID})
	if gotEvent[bridge.Joined](s.winnie, nil) {
		return false
	}
	if err := s.host.do(bridge.Admit{Target: ann.ID, OK: true}); err != nil {
		n.t.Errorf("the client has stopped waiting: use Session.Enter: %v%s", err, s.actor.recentFrames())
	}
	waitIdle()
	for _, w := range l.routes {
		if w.request == "control/enter_room" { // k3k's clients enter by themselves
			w.do(s.actor)
		}
	}
	if len(s.others()) == 0 {
		n.t.Errorf("the client has not entered after the second admission%s", s.actor.recentFrames())
	}
	return true
}
