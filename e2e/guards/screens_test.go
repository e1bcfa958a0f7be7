package guards

import (
	"testing"

	"dragoman/bridge"
)

// The actions that concern the others' screens and cameras.
var (
	limitsScreens = &action{
		name: "limits screens", command: bridge.LimitScreens{}, needs: bridge.Managing,
		done: func(s *fixture) bool { return s.snapshot().Room.ScreensLimited },
	}
	freesScreens = &action{
		name: "lifts the limit on screens", command: bridge.LimitScreens{}, needs: bridge.Managing, setup: limitScreens,
		done: func(s *fixture) bool { return !s.snapshot().Room.ScreensLimited },
	}
	stopsCamera = &action{
		name: "turns off another's camera", command: bridge.StopCamera{}, needs: bridge.MutingOthers,
		done: func(s *fixture) bool { return gotEvent(s.winnie, func(e bridge.MuteAsked) bool { return e.Stopped }) },
	}
)

func limitScreens(s *fixture) { s.must(bridge.LimitScreens{On: true}) }

func freeScreens(s *fixture) { s.must(bridge.LimitScreens{}) }

func choosePresenters(s *fixture) {
	for _, p := range s.others() {
		s.asModerator(bridge.Permit{Target: p.ID, Add: bridge.PublishScreen})
	}
}

// withPresentingPeer is for Spreed's rows, whose invalid SDP counts as a screen in both directions.
func withPresentingPeer(apply func(*fixture)) func(*fixture) {
	return func(s *fixture) {
		apply(s)
		if s.peer != nil {
			s.asModerator(bridge.Permit{Target: s.pietsID, Add: bridge.PublishScreen})
		}
	}
}

func allowsScreen(may bool) func(*action, bridge.Permissions) (bool, bool) {
	return func(d *action, _ bridge.Permissions) (bool, bool) { return may, d.needs == bridge.PublishScreen }
}

func (s *fixture) expectVideo(when string, src bridge.Source, want bool) {
	s.node.t.Helper()
	waitIdle()
	if got := s.live(src, bridge.Video); got != want {
		s.node.t.Errorf("%s, the video is forwarded: %t, want %t%s", when, got, want, s.actor.recentFrames())
	}
}

func TestLimitStopsARunningScreen(t *testing.T) {
	for name, table := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(table, nil)
				defer s.close()
				table.enter(s.actor)
				s.expectVideo("by default", bridge.Screen, s.perform(shares))
				limitScreens(s)
				s.expectVideo("under the limit", bridge.Screen, false)
				s.expectNotice("permission to share your screen", name != "nkmedia") // it marks no screens
				s.expectNotice("You can share your screen now", false)
				choosePresenters(s)
				s.expectNotice("You can share your screen now", name != "nkmedia")
			})
		})
	}
}

func TestSpreedWatchesAPresenterUnderTheLimit(t *testing.T) {
	inBubble(t, func(n *node) {
		s := n.newFixture(dialectTables["spreed"], nil)
		defer s.close()
		s.joinPeer()
		s.table.enter(s.actor)
		withPresentingPeer(limitScreens)(s)
		for direction, want := range map[string]bool{"recvonly": true, "sendonly": false} {
			token := "screen-" + direction
			spreedSay("Offer", `"To":"$piet","Type":"Offer","Offer":{"type":"offer","sdp":"`+offer(direction)+`","_token":"`+token+`","_id":0}`)(s.actor)
			if got := s.peer.learned(token); got != want {
				n.t.Errorf("a %s offer reaches the presenter: %t, want %t", direction, got, want)
			}
		}
	})
}

// cameraControl holds a dialect's requests after a moderator has turned the camera off.
type cameraControl struct {
	other  func(*person) // must leave the camera off; may be nil
	turnOn func(*person)
}

func cameraControls() map[string]cameraControl {
	sends := func(frame string) func(*person) { return func(p *person) { p.send(frame) } }
	ahoy := func(text string) func(*person) {
		return sends(`{"messageType":"CHAT_MESSAGE_request","transactionID":"2","message":{"text":"{\"chat\":\"` + text + `\"}"}}`)
	}
	spreed := func(text string) func(*person) {
		return spreedSay("Chat", `"To":"","Type":"Chat","Chat":{"Message":"`+text+`"}`)
	}
	k3k := func(video string) func(*person) {
		return k3kDo("media", "update_media_session", `,"media_session_type":"video","media_session_state":{"audio":false,"video":`+video+`}`)
	}
	nkmedia := func(fields string) func(*person) {
		return func(p *person) {
			p.capture("mine", `"session_id":"([^"]+)"`)
			nkDo("media/session/update_media", `"session_id":"$mine",`+fields)(p)
		}
	}
	liveKit := func(p *person) {
		p.capture("mine", `"mute".*?"sid": *"(TR_\w+)"`)
		p.send(`{"mute":{"sid":"$mine","muted":true}}`)
		p.send(`{"mute":{"sid":"$mine","muted":false}}`)
	}
	return map[string]cameraControl{
		"ahoy":    {both(ahoy("/camera"), func(p *person) { p.s.perform(films) }), ahoy("/camera on")},
		"spreed":  {spreed("/camera off"), spreed("/Camera on.")},
		"k3k":     {k3k("true"), both(k3k("false"), k3k("true"))},
		"nkmedia": {nkmedia(`"mute_audio":true,"mute_video":false`), nkmedia(`"mute_video":false`)},
		"asn":     {unmuteByAsnModerator, asnDo("3504", `,"media":[{"eMediaType":2,"bMuted":false}]`)},
		"livekit": {nil, liveKit},
	}
}

func unmuteByAsnModerator(p *person) {
	target := p.s.others()[0].ID
	p.s.peer = newPerson(p.s, "Piet")
	p.s.peer.moderator = true
	p.s.table.enter(p.s.peer)
	piet, _ := p.s.findByName("Piet")
	p.s.must(bridge.SetRole{Target: piet.ID, Role: bridge.Moderator})
	asnDo("3504", `,"u8sPartyID":"`+target.String()+`","media":[{"eMediaType":2,"bMuted":false}]`)(p.s.peer)
}

func TestOnlyItsOwnerTurnsACameraOn(t *testing.T) {
	for name, control := range cameraControls() {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(dialectTables[name], nil)
				defer s.close()
				s.table.enter(s.actor)
				s.perform(films)
				s.expectVideo("at first", bridge.Camera, true)
				var owner bridge.ParticipantID
				for _, p := range s.snapshot().Publications {
					owner = p.Owner // the actor's is the latest
				}
				s.asModerator(bridge.StopCamera{Target: owner})
				s.expectVideo("after the request", bridge.Camera, false)
				s.expectHeard(true)
				s.expectNotice("has turned off your camera", true)

				s.must(bridge.Mute{Targets: []bridge.ParticipantID{owner}, Track: bridge.Video, Force: true})
				s.must(bridge.Mute{Targets: []bridge.ParticipantID{owner}, Track: bridge.Video, Off: true})
				if control.other != nil {
					control.other(s.actor)
				}
				s.expectVideo("after other requests", bridge.Camera, false)
				control.turnOn(s.actor)
				s.expectVideo("after its owner's request", bridge.Camera, true)
			})
		})
	}
}
