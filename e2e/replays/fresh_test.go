//go:build long

package replays

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/dialects/k3k"
	k3kclient "dragoman/dialects/k3k/client"
	"dragoman/e2e/driver"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/media"
)

// TestAllDialects records a meeting in an operator's room with passwords on two nodes, and replays it on another site.
func TestAllDialects(t *testing.T) {
	t.Parallel()
	const password, moderatorPassword = "open-sesame", "moderators-only"
	s := startSite(t, 2)
	spec := admin.Spec{ID: s.room, Keep: true, Password: new(password), Secrets: map[string]string{"moderator": moderatorPassword}}
	spec.Title, spec.KeepChat = "Weekly", 10
	_, err := s.operator.Create(s.ctx, spec)
	s.must(err)
	link, err := s.operator.Link(s.ctx, s.room, admin.LinkRequest{})
	s.must(err)
	s.startTap()

	paula, alice, sam := s.join("lobby", "Paula", moderatorPassword), s.join("ahoy", "Alice", link.Key), s.join("spreed", "Sam", password)
	liv, nick, ada := s.join("livekit", "Liv", ""), s.join("nkmedia", "Nick", password), s.join("asn", "Ada", password)
	s.must(alice.Publish(s.ctx, bridge.Camera))
	s.must(nick.Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Alice", bridge.Camera, paula, sam, liv, nick, ada)
	s.must(liv.Say(s.ctx, "", "hello from LiveKit"))
	s.await(driver.Sight{What: driver.Said, Text: "hello from LiveKit"}, paula, alice, sam, nick)
	kim := s.join("k3k", "Kim", password)
	s.must(sam.Publish(s.ctx, bridge.Screen))
	s.awaitVideo("Sam", bridge.Screen, paula, kim)
	s.must(sam.Say(s.ctx, "Liv", "between the two of us"))
	s.await(driver.Sight{What: driver.Whispered}, liv)
	s.must(alice.Mute(s.ctx, true))
	s.await(driver.Sight{What: driver.Muted, Who: "Alice"}, paula, kim)
	s.must(paula.Kick(s.ctx, "Alice"))
	s.await(driver.Sight{What: driver.Left, Who: "Alice"}, paula, sam, liv, kim)

	text := s.stopTap()
	s.expectText(text, false, password, moderatorPassword, link.Key, k3k.InviteUUID("team"), k3k.RoomUUID("team"), "eyJhbGci", "ice-pwd")
	s.expectText(text, true, `"Sam/screen"`, `"hears":["Alice"`, `"publish":"silence"`, "(chat text 2)")
	s.expectText(text, false, "hello from LiveKit", "between the two of us")
	world, err := transcript.Remote(s.nodes[0].URL())
	s.must(err)
	needs := media.Try(s.ctx, s.parse(text), world, transcript.Options{}).Failure().Error()
	s.expectText(needs, true, `"title":"Weekly"`, "moderator password that Paula (lobby)", "speaker link that Alice (ahoy)", "--create-room", "LIVEKIT_API_KEY")
	for _, c := range []driver.Driver{paula, sam, liv, nick, ada, kim} {
		c.Close()
	}
	startSite(t, 1).expectMatch(text)
}

// TestFailuresNameCauseAndEffect edits a transcript, so that the server seems to mistranslate.
func TestFailuresNameCauseAndEffect(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	paula, kim, liv := s.join("lobby", "Paula", ""), s.join("k3k", "Kim", ""), s.join("livekit", "Liv", "")
	s.must(kim.Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Kim", bridge.Camera, paula, liv)
	s.must(kim.Say(s.ctx, "Liv", "psst"))
	s.await(driver.Sight{What: driver.Whispered}, liv)
	s.must(kim.Say(s.ctx, "", "bye"))
	s.await(driver.Sight{What: driver.Said, Text: "bye"}, paula, liv)

	script, brief := s.parse(s.stopTap()), transcript.Duration(time.Second)
	i := slices.IndexFunc(script.Steps, func(step transcript.Step) bool {
		text, _ := step.Msg.MarshalJSON()
		return step.Who == "Liv" && strings.Contains(string(text), `"(chat text 1)"`)
	})
	misdirected := script.Steps[i]
	misdirected.Who, misdirected.Within = "Paula", brief
	script.Steps = append(slices.Delete(script.Steps, i, i+1), misdirected, transcript.Step{Who: "Kim", Do: "media", Hears: []string{"Liv"}, Within: brief})
	_, result := s.replay(script)
	const cause = "\n    after Kim (k3k) sent the private message \"(chat text 1)\" in line "
	s.expectText(result, true, "Paula (lobby) chat"+cause, "Liv (livekit) chat: leak"+cause, "Kim (k3k) media: no media", "the audio of Liv (livekit)")
}

// TestRoomOfEachDialect lets each client create the room, which a replay then needs nothing for.
func TestRoomOfEachDialect(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	for _, d := range driver.Clients() {
		s.room = "room of " + d.Name
		s.startTap()
		first := s.join(d.Name, "Anna", "")
		s.must(first.Publish(s.ctx, bridge.Camera))
		second := s.join("k3k", "Ben", "")
		s.await(driver.Sight{What: driver.Came, Who: "Anna"}, second)
		s.must(first.Leave(s.ctx))
		s.await(driver.Sight{What: driver.Left, Who: "Anna"}, second)
		text := s.stopTap()
		if needs := s.parse(text).Header; needs.Room != nil || needs.Credentials != nil {
			t.Errorf("%s: %+v", d.Name, needs)
		}
		s.expectMatch(text)
	}
}

// TestEventfulMeeting has two Spreed clients, a reconnect, a waiting room, a breakout room and a reload.
func TestEventfulMeeting(t *testing.T) {
	t.Parallel()
	s := startSite(t, 2)
	s.startTap()
	paula := s.join("lobby", "Paula", "")
	request := func(kind string, fields map[string]any) {
		s.must(paula.(driver.Requester).Request(s.ctx, kind, fields))
	}
	s.must(paula.Publish(s.ctx, bridge.Camera))
	sam, sue := s.join("spreed/"+driver.SpreedReturning, "Sam", ""), s.join("spreed", "Sue", "")
	s.awaitVideo("Paula", bridge.Camera, sam, sue)
	s.must(sam.Join(s.ctx, s.room, bridge.NoRole))
	request("waitingRoom", map[string]any{"on": true})
	guest := s.join("lobby", "Gus", "")
	s.must(sue.Say(s.ctx, "", "a guest knocks")) // findID must not know the guest before the moderator does
	s.await(driver.Sight{What: driver.Said, Text: "a guest knocks"}, paula)
	request("admit", map[string]any{"target": s.findID("Gus")})
	s.awaitVideo("Paula", bridge.Camera, guest)
	request("openBreakouts", map[string]any{"groups": []any{map[string]any{"name": "One", "assignments": []string{s.findID("Gus"), s.findID("Sue")}}}})
	s.await(driver.Sight{What: driver.Left, Who: "Paula"}, guest, sue)
	s.must(guest.Say(s.ctx, "", "in the group"))
	s.await(driver.Sight{What: driver.Said, Text: "in the group"}, sue)
	s.must(paula.Join(s.ctx, s.room, bridge.NoRole))
	s.must(paula.Say(s.ctx, "", "back again"))
	s.await(driver.Sight{What: driver.Said, Text: "back again"}, sam)
	s.expectMatch(s.stopTap())
}

// TestEarlyMove replays a move that comes before a Spreed client's newest call has connected.
func TestEarlyMove(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	text, err := os.ReadFile("testdata/early-move.jsonl")
	s.must(err)
	s.expectMatch(string(text))
}

// TestSlowReplay pauses before a Spreed client's call until the server has called instead.
func TestSlowReplay(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	s.must(s.join("lobby", "Paula", "").Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Paula", bridge.Camera, s.join("spreed", "Sam", ""))
	lines := strings.Split(s.stopTap(), "\n")
	offer := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, `"Type":"Offer"`) })
	lines = append(slices.Insert(lines, offer, `{"do":"wait","for":"7s"}`), `{"who":"Sam","do":"media","sees":["Paula"]}`)
	s.expectMatch(strings.Join(lines, "\n"))
}

func TestSecretVotes(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	paula, kim, alice := s.join("lobby", "Paula", ""), s.join("k3k", "Kim", ""), s.join("ahoy", "Alice", "")
	host := paula.(driver.Poller)
	s.must(host.StartPoll(s.ctx, "Lunch", "soup", "salad"))
	s.must(host.Vote(s.ctx, "Lunch", 1))
	s.must(kim.(driver.Poller).Vote(s.ctx, "Lunch", 1))
	s.must(alice.Say(s.ctx, "", "vote 2"))
	s.await(driver.Sight{What: driver.Turnout, Text: "3 voted, 0 cannot"}, paula)
	s.must(host.StopPoll(s.ctx, "Lunch"))
	_, err := kim.(driver.Poller).Result(s.ctx, "Lunch")
	s.must(err)
	text := s.stopTap()
	s.expectText(text, true, `"chosen":[0]`, `"choice_id":0`, `"$votes":3`, "/vote 1")
	s.expectText(text, false, "vote 2", "Your vote", `"count":`, `"counts":[`)
	s.expectMatch(text)
}

// TestScheduledMeeting replays a user's meeting in another one, because the admin API cannot create its room.
func TestScheduledMeeting(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	owner := k3kclient.REST{Base: s.nodes[0].URL() + "/k3k", Token: "olivia"}
	s.must(owner.Login(s.ctx, owner.Token))
	recorded, err := owner.Meet(s.ctx, "Weekly", "")
	s.must(err)
	s.room = recorded.Room
	s.startTap()
	paula, alice := s.join("lobby", "Paula", recorded.Invite), s.join("ahoy", "Alice", recorded.Invite)
	s.must(alice.Say(s.ctx, "", "hello"))
	s.await(driver.Sight{What: driver.Said, Text: "hello"}, paula)
	text := s.stopTap()
	s.expectText(text, false, recorded.Invite)
	_, needs := s.replay(s.parse(text))
	s.expectText(needs, true, "requires an invitation: pass --set room=NAME", "invitation that Paula (lobby) used: pass --set password1=VALUE")

	other, err := owner.Meet(s.ctx, "Weekly", "")
	s.must(err)
	s.values = map[string]string{"room": other.Room, "password1": "wrong"}
	if r, result := s.replay(s.parse(text)); len(r.Findings) != 1 || r.Findings[0].Problem != transcript.Refused {
		t.Errorf("want only the refusal, got %s", result)
	}
	s.values["password1"] = other.Invite
	s.expectMatch(text)
}
