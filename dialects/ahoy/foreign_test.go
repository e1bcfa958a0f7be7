package ahoy_test

import (
	"net/netip"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// createRoom creates a room as another dialect does.
func (w *world) createRoom(s bridge.Spec) bridge.RoomID {
	w.T.Helper()
	if s.ID == "" {
		s.ID = "r"
	}
	if err := w.Rooms.Create(w.T.Context(), s); err != nil {
		w.T.Fatal(err)
	}
	return s.ID
}

func off() object { return object{"available": false, "muted": true} }
func on() object  { return object{"available": true, "muted": false} }

// TestForeignMember checks the indications for a member of another dialect that joins, publishes, mutes, talks and
// leaves (PROTOCOL.md 10.4).
func TestForeignMember(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Settings: bridge.Settings{Title: "Room"}})
		a := w.joinClient("r", "A")
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "Guest", Remote: netip.MustParseAddr("192.0.2.7")})
		m := a.expect("CONFERENCE_JOIN_indication", object{"member": object{
			"name": "Guest", "moderator": true, "speaker": true, "webrtc": true, "audio": off(), "video": off(),
			"ip": "", // IP addresses of other dialects' members are not disclosed
		}})
		id := m["member"].(object)["memberID"].(string)
		pub := g.Share(bridge.Camera, bridge.Live, bridge.Muted)
		a.expect("MEDIA_indication", object{
			"member": object{"name": "Guest", "memberID": id},
			"audio":  object{"available": true, "muted": false, "speaking": false},
			"video":  object{"available": true, "muted": true},
		})
		p := a.subscribe(id, true, true)
		if o := p.Options(pub); o.NoAudio || o.NoVideo || o.Stream != id || len(p.Config.Codecs) != 0 {
			t.Errorf("sent with %+v and codecs %v, want both tracks in a stream named after the memberID, and no codec restriction", o, p.Config.Codecs)
		}
		g.Must(bridge.SetTrack{ID: pub, Track: bridge.Video})
		a.expectNothing() // there is no event for video
		g.Must(bridge.SetTrack{ID: pub, Track: bridge.Audio, Muted: true})
		a.expect("MEDIA_event", object{"member": object{"name": "Guest", "memberID": id}, "event": "audio_muted"})
		g.Must(bridge.SetTrack{ID: pub, Track: bridge.Audio})
		a.expect("MEDIA_event", object{"event": "audio_unmuted"})
		g.Must(bridge.ReportTalking{On: true})
		a.expect("MEDIA_event", object{"event": "start_speaking"})
		g.Must(bridge.ReportTalking{})
		a.expect("MEDIA_event", object{"event": "stop_speaking"})

		g.Must(bridge.Unpublish{ID: pub})
		a.expect("MEDIA_indication", object{"audio": off(), "video": off()})
		if !p.Closed() {
			t.Error("the peer connection is still open after the stream ended")
		}
		g.Share(bridge.Camera, bridge.Absent, bridge.Live)
		a.expect("MEDIA_indication", object{"audio": off(), "video": on()})
		if err := g.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"name": "Guest", "memberID": id, "moderator": true}})
		a.expectNothing()
	})
}

// TestReplacedStream checks that a stream that is replaced immediately produces one indication, which makes
// clients subscribe again.
func TestReplacedStream(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		a.expect("CONFERENCE_JOIN_indication", nil)
		first := g.Share(bridge.Camera, bridge.Live, bridge.Live)
		a.expect("MEDIA_indication", object{"audio": on(), "video": on()})
		g.Must(bridge.Unpublish{ID: first})
		second := g.Share(bridge.Camera, bridge.Live, bridge.Live)
		a.expect("MEDIA_indication", object{"audio": on(), "video": on()})
		a.expectNothing()
		g.Must(bridge.Unpublish{ID: second})
		a.expect("MEDIA_indication", object{"audio": off(), "video": off()})
		g.Must(bridge.Unpublish{ID: g.Share(bridge.Camera, bridge.Absent, bridge.Absent)})
		a.expectNothing() // a stream without tracks is not announced
	})
}

// TestForeignScreen checks that a screen share and every camera after the first appear as extra members, and that
// kicking one ends only its stream (PROTOCOL.md 10.4).
func TestForeignScreen(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Settings: bridge.Settings{Max: 3}})
		a := w.joinClient("r", "A")
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		who := a.expect("CONFERENCE_JOIN_indication", nil)["member"].(object)["memberID"].(string)
		camera := g.Share(bridge.Camera, bridge.Live, bridge.Live)
		a.expect("MEDIA_indication", object{"member": object{"memberID": who}})
		screen := g.Share(bridge.Screen, bridge.Absent, bridge.Live)
		m := a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "G (screen)", "moderator": false, "audio": off(), "video": off()}})
		id := m["member"].(object)["memberID"].(string)
		if id == who {
			t.Error("the screen has the memberID of its owner")
		}
		a.expect("MEDIA_indication", object{"member": object{"name": "G (screen)", "memberID": id}, "audio": off(), "video": on()})
		p := a.subscribe(id, true, true)
		if o := p.Options(screen); !o.NoAudio || o.NoVideo || o.Stream != id {
			t.Errorf("the screen is sent with %+v", o)
		}
		g.Share(bridge.Camera, bridge.Absent, bridge.Live)
		other := a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "G (screen)"}})["member"].(object)["memberID"].(string)
		a.expect("MEDIA_indication", object{"member": object{"memberID": other}, "video": on()})

		b := w.joinClient("r", "B") // screens do not count for maxMember
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "B"}})
		b.close()
		a.expect("CONFERENCE_LEAVE_indication", nil)

		if s := a.status("CONFERENCE_KICK_request", object{"memberID": id}); s != 200 {
			t.Errorf("kick of a screen: %d", s)
		}
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"name": "G (screen)", "memberID": id, "moderator": false}})
		if !p.Closed() {
			t.Error("the screen's peer connection is still open")
		}
		a.expectNothing()
		if s := a.status("CONFERENCE_KICK_request", object{"memberID": id}); s != 404 {
			t.Errorf("second kick of the screen: got %d, want 404", s)
		}
		g.Must(bridge.Unpublish{ID: camera})
		a.expect("MEDIA_indication", object{"member": object{"memberID": who}, "audio": off(), "video": off()})
		if s := a.status("CONFERENCE_KICK_request", object{"memberID": who}); s != 200 {
			t.Errorf("kick of its owner: %d", s)
		}
		// The remaining extra member and the owner each leave once.
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"memberID": other}})
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"memberID": who}})
		a.expectNothing()
		events := g.Events()
		if k, ok := events[len(events)-1].(bridge.Kicked); !ok {
			t.Errorf("the owner's last event is %T, want Kicked: %+v", events[len(events)-1], k)
		}
	})
}

// TestLateAmongForeign checks that a late joiner's response lists all members with their streams, except hidden
// participants.
func TestLateAmongForeign(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G", Secret: "m"})
		g.Share(bridge.Camera, bridge.Muted, bridge.Live)
		g.Share(bridge.Screen, bridge.Live, bridge.Live)
		phone := w.Join(bridge.JoinRequest{Room: "r", Name: "+49 30 1234", Kind: bridge.Phone})
		phone.Share(bridge.Camera, bridge.Live, bridge.Absent)
		w.Join(bridge.JoinRequest{Room: "r", Name: "recorder", Kind: bridge.Recorder})
		w.Join(bridge.JoinRequest{Room: "r", Name: "L", Grant: bridge.Grant{Role: bridge.Listener}})
		a := w.dial()
		r := a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "A"})
		want := []object{
			{"name": "G", "moderator": true, "speaker": true, "webrtc": true, "audio": object{"available": true, "muted": true}, "video": on()},
			{"name": "+49 30 1234", "moderator": false, "webrtc": false, "audio": on(), "video": off()},
			{"name": "L", "speaker": false, "webrtc": true, "audio": off()},
			{"name": "G (screen)", "moderator": false, "audio": on(), "video": on()},
		}
		got := r["members"].([]any)
		if len(got) != len(want) {
			t.Fatalf("%d members, want %d: %v", len(got), len(want), got)
		}
		for i := range want {
			checkSubset(t, got[i].(object), want[i])
		}
		w.Join(bridge.JoinRequest{Room: "r", Name: "service", Kind: bridge.Service})
		a.expectNothing()
	})
}

// TestForceMutedByModerator checks that all members are notified and the packets stop when a moderator of another
// dialect force-mutes an Ahoy member.
func TestForceMutedByModerator(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		mod := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Secret: "m"})
		a := w.joinClient("r", "A")
		b := w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		p := a.share(true, true)
		b.expect("MEDIA_indication", object{"member": object{"memberID": a.id}, "audio": on(), "video": on()})
		pub := p.Receives()[0]
		mod.Must(bridge.Mute{Targets: []bridge.ParticipantID{participant(t, mod, "A")}, Track: bridge.Audio, Force: true})
		for _, u := range []*testClient{a, b} {
			u.expect("MEDIA_event", object{"member": object{"name": "A", "memberID": a.id}, "event": "audio_muted"})
		}
		if w.Engine.Open(pub, bridge.Audio) {
			t.Error("a force-muted member's audio is forwarded")
		}
		mod.Must(bridge.Mute{Targets: []bridge.ParticipantID{participant(t, mod, "A")}, Track: bridge.Audio, Off: true})
		for _, u := range []*testClient{a, b} {
			u.expect("MEDIA_event", object{"event": "audio_unmuted"}) // the member had not muted itself
		}
		mod.Must(bridge.Unpublish{ID: pub})
		b.expect("MEDIA_indication", object{"member": object{"memberID": a.id}, "audio": off(), "video": off()})
		if !p.Closed() {
			t.Error("the peer connection is still open after the stream was unpublished")
		}
		a.expectNothing()
		a.share(true, true)
		b.expect("MEDIA_indication", object{"audio": on(), "video": on()})
	})
}

// TestScreenSource checks that a member whose name ends in " (screen)" and who shares only video is a screen share
// for other dialects, and an ordinary member for Ahoy clients (PROTOCOL.md 10.2).
func TestScreenSource(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		a := w.joinClient("r", "A")
		s := w.joinClient("r", "A (screen)")
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "A (screen)", "memberID": s.id}})
		s.share(false, true)
		a.expect("MEDIA_indication", object{"member": object{"name": "A (screen)", "memberID": s.id}, "audio": off(), "video": on()})
		if src := lastPublished(g); src != bridge.Screen {
			t.Errorf("others see source %d, want a screen", src)
		}
		s.share(true, true) // with audio it counts as a camera
		a.expect("MEDIA_indication", object{"member": object{"memberID": s.id}, "audio": on(), "video": on()})
		if src := lastPublished(g); src != bridge.Camera {
			t.Errorf("others see source %d, want a camera", src)
		}
		a.share(false, true)
		s.expect("MEDIA_indication", object{"member": object{"memberID": a.id}, "video": on()})
		if src := lastPublished(g); src != bridge.Camera {
			t.Errorf("others see source %d, want a camera", src)
		}
	})
}

// participant returns the ID of the participant with the given name.
func participant(t *testing.T, g *dialecttest.Guest, name string) bridge.ParticipantID {
	t.Helper()
	g.Events()
	for _, e := range g.Seen {
		if j, ok := e.(bridge.Joined); ok && j.P.Name == name {
			return j.P.ID
		}
	}
	for _, p := range g.At.Participants {
		if p.Name == name {
			return p.ID
		}
	}
	t.Fatalf("no participant named %s", name)
	return bridge.ParticipantID{}
}

// lastPublished returns the source of the most recent publication.
func lastPublished(g *dialecttest.Guest) (src bridge.Source) {
	for _, e := range g.Events() {
		if p, ok := e.(bridge.Published); ok {
			src = p.Pub.Source
		}
	}
	return src
}

// TestForeignRoom checks that Ahoy clients can join a room of another dialect and are subject to its settings.
func TestForeignRoom(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{ID: "theirs", Settings: bridge.Settings{Title: "Their room", About: "about", Max: 2}})
		g := w.Join(bridge.JoinRequest{Room: "theirs", Name: "G"})
		a := w.dial()
		checkSubset(t, a.request("CONFERENCE_CREATE_request", object{"conferenceID": "theirs"}), object{"status": 486, "conferenceID": "theirs"})
		checkSubset(t, a.request("CONFERENCE_JOIN_request", object{"conferenceID": "theirs", "name": "A"}), object{
			"status": 200, "conferenceName": "theirs", "description": "about", "locked": false,
		})
		if s := w.dial().status("CONFERENCE_JOIN_request", object{"conferenceID": "theirs"}); s != 486 {
			t.Errorf("join of a full room: %d", s)
		}
		g.Must(bridge.Lock{On: true})
		a.expect("CONFERENCE_LOCK_indication", object{"locked": true})
		text := "new"
		g.Must(bridge.Describe{Title: &text, About: &text})
		a.expect("CONFERENCE_DESCRIPTION_indication", object{"description": "new"})
		g.Must(bridge.SetMax{Max: 5})
		a.expectNothing() // the protocol has no message for this change
		g.Must(bridge.Kick{Target: participant(t, g, "A")})
		a.expect("CONFERENCE_KICK_indication", object{"timeout": 0})
		a.expectClose(1000)
		g.Must(bridge.Lock{})
		b := w.joinClient("theirs", "B")
		g.Must(bridge.CloseRoom{})
		b.expect("CONFERENCE_KICK_indication", object{"timeout": 0})
		b.expectClose(1000)
	})
}

// TestForgedMember checks that member IDs of another room are not accepted.
func TestForgedMember(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{ID: "one"})
		w.createRoom(bridge.Spec{ID: "two"})
		a, b := w.joinClient("one", "A"), w.joinClient("two", "B")
		if s := a.status("CONFERENCE_KICK_request", object{"memberID": b.id}); s != 404 {
			t.Errorf("kick with a memberID of another room: got %d, want 404", s)
		}
		if s := a.status("MEDIA_request", object{"members": []any{object{"memberID": b.id, "audio": true}}}); s != 200 {
			t.Errorf("media request with a memberID of another room: got %d, want 200", s)
		}
		a.expectNothing()
		b.expectNothing()
	})
}

// TestLateName checks that a member and its screen join again under a name that arrives after their announcement.
func TestLateName(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		g := w.Join(bridge.JoinRequest{Room: "r"})
		g.Share(bridge.Camera, bridge.Live, bridge.Live)
		g.Share(bridge.Screen, bridge.Absent, bridge.Live)
		a := w.joinClient("r", "A")
		g.Must(bridge.Rename{Name: "Zoe"})
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"name": "Guest"}})
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"name": "Guest (screen)"}})
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Zoe"}})
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Zoe (screen)"}})
		a.expect("MEDIA_indication", object{"video": on()})
		a.expect("MEDIA_indication", object{"video": on()})
		a.expectNothing()
	})
}

// TestNamelessMember checks that a nameless member of another dialect is announced, with its current media, when
// it gets a name or after a timeout. Spreed clients send their name about a second after joining
// (dialects/spreed/PROTOCOL.md 8).
func TestNamelessMember(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		g := w.Join(bridge.JoinRequest{Room: "r"})
		g.Share(bridge.Camera, bridge.Live, bridge.Live)
		g.Must(bridge.ReportTalking{On: true})
		a.expectNothing()
		g.Must(bridge.Rename{Name: "Guest"})
		m := a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Guest", "audio": off(), "video": off()}})
		a.expect("MEDIA_indication", object{"member": object{"name": "Guest"}, "audio": on(), "video": on()})
		if id := m["member"].(object)["memberID"]; id == "" {
			t.Error("the memberID is empty")
		}

		// A chat message announces its sender immediately. A member that never gets a name is announced after the
		// timeout.
		h := w.Join(bridge.JoinRequest{Room: "r"})
		h.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "hello"})
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Guest"}})
		a.expect("CHAT_MESSAGE_indication", object{"message": object{"text": `{"chat":"hello"}`}})
		w.Join(bridge.JoinRequest{Room: "r"})
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Guest"}})

		// A member that leaves before the timeout is never announced.
		i := w.Join(bridge.JoinRequest{Room: "r"})
		if err := i.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Fatal(err)
		}
		a.expectNothing()
	})
}
