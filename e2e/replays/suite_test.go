//go:build long

package replays

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pion/transport/v5/vnet"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

func TestSpreedTeam(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.startTap()
	var team []driver.Driver
	for _, name := range names[:8] {
		team = append(team, p.join("spreed", name, ""))
	}
	p.must(team[0].Say(p.ctx, "", "good morning"))
	p.await(driver.Sight{What: driver.Said, Text: "good morning"}, team[1:]...)
	p.pause(3 * time.Second)
	for _, c := range team {
		p.must(c.Leave(p.ctx))
		c.Close()
	}
	text := p.stopTap()
	p.expectText(text, false, "$above", "$below")
	p.expectCleanMatch(text)
	// 0.6.0 has recorded the order of the IDs. This one cannot be met.
	p.expectCleanMatch(regexp.MustCompile(`"Id":\{("\$cap":"\w+"\},"Sid")`).ReplaceAllString(text, `"Id":{"$$above":["room"],"$$below":["room"],$1`))
}

// TestClosedPageEndsAllCalls removes the end of a call from the file, as if only the replay had that call.
func TestClosedPageEndsAllCalls(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.createRoom(bridge.Settings{})
	p.startTap()
	p.enter("lobby", "Olivia")
	p.enter("lobby", "Carla")
	ben := p.enter("spreed", "Ben")
	p.must(ben.Publish(p.ctx, bridge.Camera))
	p.pause(3 * time.Second)
	p.must(ben.Leave(p.ctx))
	p.pause(time.Second)
	text := regexp.MustCompile(`.*"hangs_up".*\n`).ReplaceAllString(p.stopTap(), "")
	byes := regexp.MustCompile(`.*"unload".*\n`).FindAllString(text, -1)
	if len(byes) != 2 {
		t.Fatalf("the page has ended %d calls, want 2", len(byes))
	}
	p.expectCleanMatch(strings.Replace(text, byes[0], "", 1))
}

// TestSlowHandshake has a Spreed client whose call has not connected when an asn client joins, and when its WebSocket is lost.
func TestSlowHandshake(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	olivia := s.join("lobby", "Olivia", "")
	isolated, err := vnet.NewNet(&vnet.NetConfig{})
	s.must(err)
	o := driver.Options{Name: "Ben", Habit: driver.SpreedReturning, Media: synth.Config{Sparse: true, FewCodecs: true, Net: isolated}}
	o.Addr, o.Path = s.nodes[0].Place("spreed")
	spreed, _ := driver.Lookup("spreed")
	ben := spreed.New(o)
	defer ben.Close()
	s.must(ben.Join(s.ctx, s.room, bridge.NoRole))
	s.must(olivia.Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Olivia", bridge.Camera, s.join("asn", "Emma", ""))
	<-time.After(2 * time.Second) // for Ben's offers, which no event reports
	s.must(ben.Join(s.ctx, s.room, bridge.NoRole))
	s.must(ben.Say(s.ctx, "", "back again"))
	s.await(driver.Sight{What: driver.Said, Text: "back again"}, olivia)
	text := s.stopTap()
	s.expectText(text, true, `"unconnected":true`)
	const silence = `{"do":"wait","for":"2s"}` + "\n" + `{"who":"Olivia","do":"media","silent":["Ben"]}` + "\n"
	lost := regexp.MustCompile(`\{"who":"(Ben#2","do":"dial|Ben","do":"close)`).FindStringIndex(text)[0]
	s.expectMatch(text[:lost] + silence + text[lost:])
}

// TestClocks has a late vote, and a timer that outlasts the poll only if the pause before it is kept.
func TestClocks(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.createRoom(bridge.Settings{})
	p.startTap()
	olivia, ben := p.enter("lobby", "Olivia"), p.enter("ahoy", "Ben")
	p.request(olivia, "startPoll", fields{"text": "Lunch", "choices": []string{"soup", "salad"}, "seconds": 25})
	p.pause(20 * time.Second)
	p.must(ben.Say(p.ctx, "", "/vote 2"))
	p.request(olivia, "startTimer", fields{"seconds": 20})
	_, err := olivia.(driver.Poller).Result(p.ctx, "Lunch")
	p.must(err)
	p.await(driver.Sight{What: driver.Came, Who: "Ben"}, p.enter("lobby", "Gus"))
	p.expectCleanMatch(p.stopTap())
}

func TestResumedPage(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.createRoom(bridge.Settings{})
	p.startTap()
	olivia, gus := p.enter("lobby", "Olivia"), p.enter("lobby", "Gus")
	p.must(gus.Publish(p.ctx, bridge.Camera))
	p.awaitVideo("Gus", bridge.Camera, olivia)
	gus.(driver.Requester).Drop()
	p.pause(8 * time.Second)
	p.must(gus.(driver.Requester).Resume(p.ctx))
	p.pause(2 * time.Second)
	text := p.stopTap()
	for range 10 {
		p.expectCleanMatch(text)
	}
}

func TestCredentialsInChat(t *testing.T) {
	t.Parallel()
	for _, hosted := range []bool{false, true} {
		p := startProduction(t, "\nlobby:", "\ntranscripts: {verbatim_chat: true}\nlobby:")
		secrets, line := []string{roomPassword}, "the password is "+roomPassword+"."
		if hosted {
			p.host("meetings", fields{})
			secrets, line = []string{p.invite, p.address}, "https://meet.example.org/invite/"+p.invite+" or https://meet.example.org/?invite="+p.address
		} else {
			p.createRoom(bridge.Settings{KeepChat: 10, About: line})
		}
		p.startTap()
		olivia := p.enter("lobby", "Olivia")
		if hosted {
			p.request(olivia, "shareChat", fields{"on": true})
		}
		p.must(olivia.Say(p.ctx, "", line))
		p.await(driver.Sight{What: driver.Said, Text: line}, p.enter("lobby", "Gus"))
		p.must(p.enter("ahoy", "Ben").Say(p.ctx, "", "again:\n"+secrets[0]))
		p.await(driver.Sight{What: driver.Said, Who: "Ben"}, olivia)
		text := p.stopTap()
		p.expectText(text, false, secrets...)
		p.expectText(text, true, "again:")
		startProduction(t).expectCleanMatch(text)
	}
}

func TestHostsMeeting(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.host("meetings", fields{"co_hosts": []string{"Ben@example.org"}, "invitees": []string{"Carla@example.org"}})
	p.signIn("Ben")
	p.signIn("Carla")
	p.startTap()
	p.enter("lobby", "Olivia")
	ben, carla, gus := p.enter("lobby", "Ben"), p.enter("lobby", "Carla"), p.enter("lobby/knocking", "Gus")
	p.request(ben, "admit", fields{"target": p.findID("Gus")})
	p.await(driver.Sight{What: driver.Came, Who: "Gus"}, carla)
	p.await(driver.Sight{What: driver.Came, Who: "Ben"}, gus)
	text := p.stopTap()

	plain := startProduction(t, "https://", "http://")
	plain.expectCleanMatch(text)
	plain.signIn("Olivia")
	_, plain.values["account:Olivia"], _ = strings.Cut(plain.cookies["Olivia"], "=")
	plain.expectCleanMatch(text)
	if left := plain.home("Olivia", "GET", "meetings?from=2000-01-01T00:00:00Z", nil).Items; left != nil {
		t.Errorf("meetings after the replays: %v", left)
	}
	_, foreign, _ := strings.Cut(p.cookies["Olivia"], "=")
	for value, want := range map[string]string{"": "--set account:Olivia=PASSWORD", "wrong": "cannot sign in as Olivia", foreign: "from another site"} {
		if plain.values["account:Olivia"] = value; value == "" {
			delete(plain.values, "account:Olivia")
		}
		_, result := plain.replay(p.read(text))
		p.expectText(result, true, want)
	}
}

// TestUnnamedHost has a file of 0.6.0, which names no account, and a meeting that its host did not attend.
func TestUnnamedHost(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.values = map[string]string{"account:Olivia": passwordOf("Olivia")}
	for _, first := range []string{"Olivia", "Ben"} {
		p.host("meetings", fields{})
		p.startTap()
		c := p.enter("lobby", first)
		p.enter("lobby", "Gus")
		p.await(driver.Sight{What: driver.Came, Who: "Gus"}, c)
		text := p.stopTap()
		if first == "Olivia" {
			text = strings.NewReplacer(`,"account":"Olivia","owner":true`, "", `,"hosted":"meeting"`, "").Replace(text)
		}
		p.expectCleanMatch(text)
	}
}

func TestRoomClosedToLiveKit(t *testing.T) {
	t.Parallel()
	p := startProduction(t, ", replay-*", "")
	p.createRoom(bridge.Settings{KeepChat: 10})
	p.startTap()
	olivia, liv := p.enter("lobby", "Olivia"), p.enter("livekit", "Liv")
	p.must(olivia.Say(p.ctx, "", "hello"))
	p.await(driver.Sight{What: driver.Said, Text: "hello"}, liv)
	text := p.stopTap()
	_, result := p.replay(p.read(text))
	p.expectText(result, true, "own_rooms_only", `add "replay-*" to dialects.livekit.open_rooms`)

	named := startProduction(t, ", replay-*", "")
	named.createRoom(bridge.Settings{KeepChat: 10})
	named.values = map[string]string{"room": "team", "password1": "wrong"}
	_, result = named.replay(p.read(text))
	p.expectText(result, false, "matches", "key1", "visit1")
	named.values["password1"] = named.moderatorKey
	named.expectCleanMatch(text)
	for named.findID("Liv")+named.findID("Olivia") != "" {
		p.pause(100 * time.Millisecond)
	}
	named.expectCleanMatch(text) // with the chat of the first run
}

// TestOpenTalkWithLiveKit has clients of OpenTalk 2.8, whose media takes a second connection. It needs no LiveKit key.
func TestOpenTalkWithLiveKit(t *testing.T) {
	t.Parallel()
	p := startProduction(t, "public_url:", "#") // the client connects to the address that the node announces
	p.host("meetings", fields{})
	p.startTap()
	olivia, ben, kim := p.enter("lobby", "Olivia"), p.enter("k3k/"+driver.OpenTalkLiveKit, "Ben"), p.enter("k3k/"+driver.OpenTalkLiveKit, "Kim")
	p.must(ben.Publish(p.ctx, bridge.Camera))
	p.awaitVideo("Ben", bridge.Camera, olivia, kim)
	p.must(kim.Join(p.ctx, p.room, bridge.Speaker))
	p.awaitVideo("Ben", bridge.Camera, kim)
	p.pause(2 * time.Second)
	p.must(ben.Mute(p.ctx, true))
	p.must(kim.Say(p.ctx, "", "hello"))
	p.await(driver.Sight{What: driver.Said, Text: "hello"}, olivia, ben)
	p.pause(2 * time.Second)
	p.must(ben.Leave(p.ctx))
	p.await(driver.Sight{What: driver.Left, Who: "Ben"}, olivia, kim)
	text := p.stopTap()
	p.expectText(text, true, `"sees":["Ben#2"]`)
	p.expectText(text, false, "eyJ", `"do":"token"`)
	startProduction(t).expectCleanMatch(text)
}

func TestReplayDeletesOnlyItsRecording(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.host("meetings", fields{})
	p.startTap()
	p.request(p.enter("lobby", "Olivia"), "record", fields{"on": true})
	p.pause(time.Second)
	p.expectCleanMatch(p.stopTap())
	if left := p.home("Olivia", "GET", "recordings", nil).Items; len(left) != 1 {
		t.Errorf("got %v, want only the original recording", left)
	}
}

// TestRacedCommand expects the reply that a running recording causes, after the recording's stop.
func TestRacedCommand(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	p.createRoom(bridge.Settings{})
	p.startTap()
	olivia, ben := p.enter("lobby", "Olivia"), p.enter("lobby", "Ben")
	for _, on := range []bool{true, false} {
		p.request(olivia, "record", fields{"on": on})
		p.pause(time.Second)
	}
	p.must(ben.Say(p.ctx, "", "/consent no"))
	p.pause(time.Second)
	text := strings.Replace(p.stopTap(), "command.consent.objected", "notice.recording.excluded", 1)
	for gap, matches := range map[float64]bool{4: true, 500: false} {
		script, last := p.read(text), map[string]int{}
		for i, s := range script.Steps {
			if msg, _ := s.Msg.V.(fields); msg["type"] == "record" || msg["type"] == "say" {
				last[s.Who] = i
			}
		}
		script.Steps[last["Olivia"]].T = script.Steps[last["Ben"]].T - gap
		if r, result := p.replay(script); r.Same() != matches {
			t.Errorf("%v ms apart: %s", gap, result)
		}
	}
}

// TestEntryWithoutRequest replays a meeting in which an admitted OpenTalk page sends no enter_room. The server enters a client
// of the older subprotocol by itself, so a tap of that client gives this form.
func TestEntryWithoutRequest(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	paula := s.join("lobby", "Paula", "")
	s.must(paula.Publish(s.ctx, bridge.Camera))
	s.must(paula.(driver.Requester).Request(s.ctx, "waitingRoom", fields{"on": true}))
	kim := s.join("k3k", "Kim", "")
	<-time.After(time.Second) // Paula must receive the knock before she sends its ID, and no event reports that
	s.must(paula.(driver.Requester).Request(s.ctx, "admit", fields{"target": s.findID("Kim")}))
	s.awaitVideo("Paula", bridge.Camera, kim)
	text := s.stopTap()
	s.expectText(text, false, "enter_room")
	text = strings.Replace(text, `"recording":null`, `"recording":{"$any":true}`, 1) // the subprotocols differ in this field
	text = strings.Replace(text, `"subprotocols":`, `"headers":{"Origin":"`+s.nodes[0].URL()+`"},"subprotocols":`, 1)
	s.expectScriptMatch(s.edit(text, "k3k-signaling-json-v1.0", "opentalk-signaling-json-v1.0"))
}
