package guards

import (
	"net/http"
	"slices"
	"testing"

	"dragoman/bridge"
)

// openTalkTable describes OpenTalk 2.8: a k3k client whose second connection, person.media, speaks LiveKit.
func openTalkTable() *dialectTable {
	enter := func(p *person) {
		p.vars["frontend"] = `,"frontend_version":"2.8"`
		k3kEnter(p)
		p.capture("token", `"token":"([^"]+)"`)
		otConnect(p)
	}
	return &dialectTable{name: "k3k", enter: enter, react: lkReact, asksConsentOnce: true, routes: slices.Concat(otSignalling(), otMedia())}
}

// otConnect replaces the media connection with one for the client's stored token.
func otConnect(p *person) {
	if p.media == nil {
		p.media = newPerson(p.s, p.name)
	}
	p.media.dial("/livekit/rtc", http.Header{"Authorization": {"Bearer " + p.vars["token"]}})
	lkReadJoin(p.media)
}

func otEnterRoom(p *person) {
	k3kDo("control", "enter_room", "")(p)
	p.capture("token", `"token":"([^"]+)"`)
	otConnect(p)
}

// otRequestToken returns a step that requests a token and stores it.
func otRequestToken(action string) func(*person) {
	return func(p *person) {
		k3kDo("livekit", action, "")(p)
		p.capture("token", `"token":"([^"]+)"`)
	}
}

func inOrder(steps ...func(*person)) func(*person) {
	return func(p *person) {
		for _, step := range steps {
			step(p)
		}
	}
}

func onMedia(step func(*person)) func(*person) {
	return func(p *person) {
		if step != nil {
			step(p.media)
		}
	}
}

func otSignalling() []route {
	const winnie = `,"participants":["$winnie"]`
	liveKit := func(name, fields string, does *action) route {
		return route{request: "livekit/" + name, does: []*action{does}, do: k3kDo("livekit", name, fields)}
	}
	grant := liveKit("grant_screen_share_permission", winnie, permits)
	grant.prepare = host(func(s *fixture) bridge.Command {
		return bridge.Permit{Target: s.winnie.id(), Remove: bridge.PublishScreen}
	})
	return []route{
		{request: "control/enter_room", does: []*action{enters}, do: otEnterRoom},
		grant,
		liveKit("revoke_screen_share_permission", winnie, permits),
		liveKit("force_mute", winnie, mutes),
		liveKit("enable_microphone_restrictions", `,"unrestricted_participants":[]`, disablesMicrophones),
		liveKit("disable_microphone_restrictions", "", enablesMicrophones),
		{request: "recording/set_consent", does: []*action{consents}, do: k3kDo("recording", "set_consent", `,"consent":true`)},
		{request: "chat/get_history_chunk", does: []*action{reads}, do: k3kDo("chat", "get_history_chunk", `,"scope":"global","message_index":9`)},
		{request: "chat/search_history", does: []*action{reads}, do: k3kDo("chat", "search_history", `,"scope":"global","term":"secret"`)},
	}
}

// otMedia returns LiveKit's routes, of which only those for media have an effect, and the routes that connect again.
func otMedia() (all []route) {
	for _, w := range lkRoutes() {
		if w.peer || w.does[0] == consents {
			continue // their actions need an ordinary LiveKit client
		}
		w.never = !slices.Contains([]*action{speaks, shares, unmutes, receives}, w.does[0])
		w.prepare, w.do = onMedia(w.prepare), onMedia(w.do)
		all = append(all, w)
	}
	const popout = "request_popout_stream_access_token"
	publish := all[0].do
	leave := onMedia(func(p *person) { p.send(`{"leave":{}}`) })
	return append(all, []route{
		{request: "/rtc  with an earlier token", does: []*action{receives, speaks}, prepare: leave, do: inOrder(otConnect, publish)},
		{
			request: "livekit/create_new_access_token", does: []*action{receives}, prepare: leave,
			do: inOrder(otRequestToken("create_new_access_token"), otConnect),
		},
		{request: "livekit/" + popout, does: []*action{receives}, prepare: inOrder(leave, otRequestToken(popout)), do: otConnect},
		{request: "add_track  of a popout", does: []*action{speaks}, never: true, prepare: inOrder(otRequestToken(popout), otConnect), do: publish},
	}...)
}

// Neither the media routes of k3k nor the LiveKit dialect accept the other's tokens.
func TestMediaTokenOpensNothingElse(t *testing.T) {
	inBubble(t, func(n *node) {
		s, other := n.newFixture(openTalkTable(), nil), n.newFixture(livekitTable(), nil)
		defer s.close()
		defer other.close()
		s.actor.secret = string(s.spec.Secrets[bridge.Moderator])
		s.table.enter(s.actor)
		expect := func(p *person, request, token string, want int) {
			if got := p.request(request, "Bearer "+token, "{}"); got != want {
				n.t.Errorf("%s, %s: status %d, want %d", p.s.table.name, request, got, want)
			}
		}
		token := s.actor.vars["token"]
		expect(s.actor, "GET /livekit/rtc/validate", token, http.StatusOK)
		expect(s.actor, "GET /livekit/rtc/validate", lkToken(s.actor), http.StatusUnauthorized)
		expect(s.actor, "POST /livekit/twirp/livekit.RoomService/ListRooms", token, http.StatusNotFound)
		expect(other.actor, "GET /rtc/validate", token, http.StatusUnauthorized)
		expect(other.actor, "POST /twirp/livekit.RoomService/ListRooms", token, http.StatusUnauthorized)
		if s.actor.media.closedByServer() {
			n.t.Error("the validation has replaced the media connection")
		}
		s.must(bridge.Kick{Target: lkParticipantID(s.actor)})
		expect(s.actor, "GET /livekit/rtc/validate", token, http.StatusUnauthorized)
	})
}

// A media connection resumes with its streams, even before the server has noticed the loss. The token of an earlier
// membership cannot take it over.
func TestMediaConnectionResumes(t *testing.T) {
	inBubble(t, func(n *node) {
		s := n.newFixture(openTalkTable(), nil)
		defer s.close()
		s.table.enter(s.actor)
		earlier, id := s.actor.vars["token"], lkParticipantID(s.actor)
		s.must(bridge.SendToWaiting{Target: id})
		s.must(bridge.Admit{Target: id, OK: true})
		otEnterRoom(s.actor)
		s.perform(speaks)
		for _, token := range []string{earlier, s.actor.vars["token"]} {
			p := newPerson(s, "Ann")
			p.dial("/livekit/rtc?reconnect=1", http.Header{"Authorization": {"Bearer " + token}})
			valid := token != earlier
			if p.closedByServer() == valid || s.actor.media.closedByServer() != valid || !speaks.done(s) {
				n.t.Errorf("valid token: %v; closed: new %v, old %v", valid, p.closedByServer(), s.actor.media.closedByServer())
			}
			p.hangUp()
		}
	})
}
