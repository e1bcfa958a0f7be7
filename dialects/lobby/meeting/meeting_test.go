package meeting

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	const absent = "the page has no such feature"
	dialecttest.EveryEvent(t, dialecttest.Rendered(renderers), map[string]string{
		"DocChanged": absent, "TypingNow": absent, "SeenBy": absent, "PeerChannel": absent, "PeerMessage": absent,
		"Wanted":        "the page sends all layers",
		"HandsLowered":  "a Changed event follows for each participant",
		"PeerNegotiate": "the downlink offers after each of its changes",
		"PeerTrack":     "the page declares its tracks",
		"PeerHeard":     "the session converts it to Talking",
		"PeerSilence":   "the page signals its mute state",
	})
}

func TestOnlyTheCreatorModerates(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		password := fields{"password": "for guests"}
		host, guest := w.join(password), w.join(password)
		if !host.Self.Moderator || guest.Self.Moderator || !guest.Self.Can["audio"] {
			t.Fatalf("creator %+v, guest %+v", host.Self, guest.Self)
		}
		guest.expect("forbidden", "kick", host.asTarget())
		host.expect("forbidden", "record", fields{"on": true})
		host.expect("", "waitingRoom", fields{"on": true})
		host.expect("", "lock", fields{"on": true})
		host.ws.Close()
		time.Sleep(time.Hour) // virtual time
		if reloaded := w.join(fields{"key": host.credentials["key"], "name": host.credentials["name"], "create": false}); !reloaded.Self.Moderator {
			t.Errorf("the creator returns as %+v", reloaded.Self)
		}
		stranger := w.open(nil)
		stranger.expect("unauthenticated", "join", stranger.credentials)
	})
}

func TestRenamedCreatorReturns(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(fields{"name": "Ann"}), w.join()
		host.expect("", "rename", fields{"name": "Chair"})
		guest.receives("member", "Chair")
		host.request("leave", nil)
		key := fields{"key": host.credentials["key"]}
		renamed := fields{"name": "Chair", "firstName": "Ann"}
		if w.join(key, fields{"name": "Next user"}).Self.Moderator || w.join(renamed).Self.Moderator {
			t.Error("another person has the creator's role")
		}
		if !w.join(key, renamed).Self.Moderator {
			t.Error("the creator has lost the role")
		}
	})
}

func TestModeratorsOnly(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		host.expect("", "openBreakouts", fields{"groups": []fields{{"name": "Red"}}})
		for _, kind := range []string{"bans", "previewBan", "liftBans", "shareChat", "stopAgents", "noMicrophones", "endSpeaking", "assign"} {
			q := fields{"target": guest.Self.ID, "on": true}
			guest.expect("forbidden", kind, q)
			host.expect("", kind, q)
		}
		host.expect("forbidden", "dialIn", nil)
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "defined", Settings: bridge.Settings{Default: bridge.Moderator}}))
		for _, kind := range []string{"bans", "liftBan", "liftBans"} {
			w.join(fields{"room": "defined"}).expect("forbidden", kind, nil)
		}
	})
}

func TestInvalidRequests(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		p := w.open(nil)
		p.expect("bad request", "say", fields{"text": "early"})
		p.expect("bad request", "join", fields{"room": "r", "create": true})
		p.expect("", "join", p.credentials)
		p.expect("not supported", "join", p.credentials)
		p.expect("bad request", "ping", fields{"groups": make([]struct{}, maxPlanBytes)})
		p.expect("bad request", "kick", fields{"target": 5})
		for _, kind := range []string{"answer", "candidate", "tracks", "watch", "mute"} {
			p.expect("not found", kind, nil)
		}
	})
}

func TestVisitingGroups(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		host, guest := w.join(), w.join()
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{guest.Self.ID}}, {Name: "Blue"}}})
		guest.take("room", &guest.Room)
		red, blue := guest.Room.Groups[0].ID, guest.Room.Groups[1].ID
		host.receives("elsewhere", red.String())
		guest.expect("forbidden", "visit", fields{"group": blue})
		guest.expect("", "visit", nil)
		host.receives("elsewhere", `"gone":true`)
		guest.expect("", "visit", fields{"group": red})
		w.server.Policy.AnyGroup = true
		guest.expect("", "visit", fields{"group": blue})
		guest.receives("room", `"group":"`+blue.String())
	})
}

func TestRecordingInAnotherRoom(t *testing.T) {
	inWorld(t, func(_ *testing.T, w world) {
		host, guest := w.join(), w.join()
		reports := func(p *page, want string) {
			p.T.Helper()
			p.expect("", "ping", fields{"recordings": true})
			p.receives("reply", `"recordedElsewhere":`+want)
		}
		host.expect("", "openBreakouts", fields{"groups": []groupPlan{{"Red", []bridge.ParticipantID{guest.Self.ID}}}})
		host.take("room", &host.Room)
		host.expect("", "visit", fields{"group": host.Room.Groups[0].ID})
		reports(host, "false")
		must(w.T, bridge.AsService(w.T.Context(), w.Rooms, "r", "recorder", func(s *bridge.Session) error {
			err := s.Do(w.T.Context(), bridge.Record{On: true})
			reports(host, "true")
			reports(guest, "false")
			return err
		}))
	})
}

func TestResumptionKeepsMediaAndMissedMutes(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host, guest := w.join(), w.join()
		guest.publish(false)
		guest.publish(true)
		guest.ws.Close()
		time.Sleep(time.Second) // virtual time
		host.expect("", "mute", guest.asTarget())
		back := guest.reconnect()
		if !back.Resumed || back.Self.ID != guest.Self.ID || len(back.Streams) != 2 {
			t.Errorf("after the outage: %+v", back.snapshotDoc)
		}
		back.receives("muted", "audio")

		back.ws.Close()
		time.Sleep(2 * resumeTime) // virtual time
		if back = back.reconnect(); back.Resumed || back.Self.ID != guest.Self.ID {
			t.Errorf("after a long outage: %+v", back.snapshotDoc)
		}
	})
}

func TestReconnectDoesNotUndoAnEnd(t *testing.T) {
	for request, reason := range map[string]string{"kick": "kicked", "ban": "banned", "end": "closed"} {
		for _, outage := range []time.Duration{0, time.Second, time.Minute} { // 0: the server has not noticed it
			for _, keep := range []bool{false, true} {
				t.Run(fmt.Sprint(request, " ", outage, " ", keep), func(t *testing.T) {
					inWorld(t, func(_ *testing.T, w world) {
						w.server.Policy.Create.Keep = keep
						host, guest := w.join(), w.join()
						if outage > 0 {
							guest.ws.Close()
							time.Sleep(time.Second) // virtual time
						}
						host.request(request, guest.asTarget())
						w.join()           // after an end, this starts the next meeting
						time.Sleep(outage) // virtual time
						guest.reconnect().receives("ended", reason)
					})
				})
			}
		}
	}
}

func TestRefusalOutlastsTheGuestsNode(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		host := w.join()
		host.expect("", "waitingRoom", fields{"on": true})
		guest, later := w.join(), w.join()
		id := joinFields{Visit: bridge.Secret(fmt.Sprint(guest.credentials["visit"]))}.participantID()
		host.expect("", "kick", fields{"target": id})
		_, err := w.Env.Store.Tickets().Take(t.Context(), bridge.Secret("lobby visit "+id.String())) // a node that crashes stores none
		must(t, err)
		guest.reconnect().receives("ended", "kicked")

		later.ws.Close()
		time.Sleep(time.Second) // virtual time
		host.request("end", nil)
		later.reconnect().receives("ended", "closed")
	})
}

func TestLongOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Keep: true, EmptyTimeout: time.Hour, Settings: bridge.Settings{Limit: 10 * time.Minute}}))
		guest := w.join()
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{ID: "ann", Kind: bridge.GrantLink, Role: bridge.Speaker}, nil
		}
		user := w.join()
		user.ws.Close()
		guest.ws.Close()
		time.Sleep(time.Minute) // virtual time
		w.server.Account = nil
		must(t, w.Env.Revocations.RevokeGrant(t.Context(), "ann"))
		user.reconnect().receives("ended", "revoked")
		if guest = guest.reconnect(); guest.Self.ID.IsZero() {
			t.Fatal("an outage of all pages has ended the meeting")
		}
		guest.ws.Close()
		time.Sleep(11 * time.Minute) // virtual time
		guest.reconnect().receives("ended", "time_limit")
	})
}

func TestAccountNeedsTheSameOrigin(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Invited: true}))
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}, nil
		}
		for origin, code := range map[string]string{"https://dragoman.test": "", "https://wiki.dragoman.test": "unauthenticated", "null": "unauthenticated"} {
			w.open(http.Header{"Origin": {origin}}).expect(code, "join", fields{"room": "r", "key": rand.Text(), "visit": rand.Text()})
		}
	})
}

func TestInviteeWithTheModeratorPassword(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Invited: true, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "right"}}))
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Speaker}, nil
		}
		for _, password := range []string{"", "wrong", "right"} {
			if self := w.join(fields{"password": password}).Self; !self.Can["audio"] || self.Moderator != (password == "right") {
				t.Errorf("with the password %q: %+v", password, self)
			}
		}
	})
}

func TestRecorderNoticeReachesThePage(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		const text = "The recording has failed"
		host := w.join()
		must(t, bridge.RunCommands(t.Context(), w.Rooms, "r", "recorder", bridge.Send{To: host.Self.ID, Topic: bridge.TopicNotice, Data: []byte(text)}))
		host.receives("notice", text)
	})
}

func TestNextUserOfTheCreatorsBrowser(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		creator := w.join()
		next := w.join(fields{"key": creator.credentials["key"]})
		again := w.join(fields{"key": creator.credentials["key"], "name": creator.credentials["name"]})
		if next.Self.Moderator || !again.Self.Moderator {
			t.Errorf("moderator under another name: %t; under the same name: %t", next.Self.Moderator, again.Self.Moderator)
		}
	})
}

func TestPrivateCallIsExplained(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		vera := w.join()
		anna, err := w.Rooms.Join(t.Context(), bridge.JoinRequest{Room: "r", Name: "Anna", Shows: bridge.PrivateCalls})
		must(t, err)
		must(t, anna.Do(t.Context(), bridge.Publish{Publication: bridge.Publication{
			ID: bridge.NewPublicationID(), Source: bridge.Camera, Audio: bridge.Live, Audience: &bridge.Audience{},
		}}))
		vera.receives("stream", `"private":true`)
		time.Sleep(4 * time.Second) // virtual time
		vera.receives("notice", "in a private call")
	})
}
