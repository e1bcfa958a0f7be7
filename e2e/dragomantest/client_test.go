//go:build !race || long

package dragomantest_test

import (
	"testing"
	"time"

	dt "dragoman/e2e/dragomantest"
)

// Each protocol does all that it can, and observes all that the meeting view does.
func TestActions(t *testing.T) {
	t.Parallel()
	node := start(t, "")
	for _, p := range dt.Protocols() {
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			room := node.CreateRoom(t, nil)
			ann := room.Join(t, dt.User{Name: "Ann", Protocol: p, Moderator: true})
			ben := room.Join(t, dt.User{Name: "Ben", Protocol: dt.MeetingView})
			ann.WaitForAudio(t, "Ben")
			ben.WaitForVideo(t, "Ann")
			act(t, ann, ben)
			act(t, ben, ann)
			ann.Mute(t, true)
			ben.WaitForSilence(t, "Ann")
			moderate(t, room, ann, ben)
		})
	}
}

func expectEvent(t *testing.T, c *dt.Client, e dt.Event) {
	t.Helper()
	if c.Receives(e.Kind) {
		c.WaitFor(t, e)
	}
}

func act(t *testing.T, from, to *dt.Client) {
	if from.Can.Say {
		from.Say(t, "hello")
		expectEvent(t, to, dt.Event{Kind: dt.Said, Name: from.Name, Text: "hello"})
	}
	if from.Can.SayTo && to.Receives(dt.SaidPrivately) {
		from.SayTo(t, to.Name, "only for you")
		to.WaitFor(t, dt.Event{Kind: dt.SaidPrivately, Name: from.Name, Text: "only for you"})
		if n := to.Count(t, dt.Event{Kind: dt.Said, Text: "only for you"}); n != 0 {
			t.Errorf("the private message was public %d times", n)
		}
	}
	for _, up := range []bool{true, false} {
		if from.Can.RaiseHand && to.Can.WaitForHand {
			from.RaiseHand(t, up)
			to.WaitForHand(t, from.Name, up)
		}
	}
	if from.Can.ShareScreen {
		from.ShareScreen(t, true)
		to.WaitFor(t, dt.Event{Kind: dt.ScreenStarted, Name: from.Name})
		to.WaitForScreen(t, from.Name)
		from.ShareScreen(t, false)
		to.WaitFor(t, dt.Event{Kind: dt.ScreenStopped, Name: from.Name})
	}
}

func moderate(t *testing.T, room *dt.Room, ann, ben *dt.Client) {
	if ann.Can.MuteOther {
		ann.MuteOther(t, "Ben")
		ben.WaitFor(t, dt.Event{Kind: dt.Muted, Name: "Ben"})
	}
	if ann.Can.Lock {
		ann.Lock(t, true)
		room.JoinRefused(t, dt.User{Name: "Eve", Protocol: dt.Ahoy})
	}
	if ann.Can.Kick {
		ann.Kick(t, "Ben")
		ben.WaitFor(t, dt.Event{Kind: dt.Kicked})
	} else {
		ben.Leave(t)
	}
	ann.WaitFor(t, dt.Event{Kind: dt.Left, Name: "Ben"})
	ann.Leave(t)
}

func TestPasswordsAndRefusals(t *testing.T) {
	t.Parallel()
	node := start(t, "")
	for _, p := range dt.Protocols() {
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			room := node.CreateRoom(t, map[string]any{"password": "open sesame", "max": 2})
			if p != dt.LiveKit {
				room.JoinRefused(t, dt.User{Name: "Eve", Protocol: p, Password: "guess"})
			}
			ann := room.Join(t, dt.User{Name: "Ann", Protocol: dt.Ahoy, Password: "open sesame"})
			ben := room.Join(t, dt.User{Name: "Ben", Protocol: p, Password: "open sesame", ReceiveOnly: true})
			dt.WaitForMedia(t, ann, ben)
			if code := room.JoinRefused(t, dt.User{Name: "Cem", Protocol: dt.Ahoy, Password: "open sesame"}); code != "486" {
				t.Errorf("a full room refused with %s, want 486", code)
			}
		})
	}
}

func TestFailuresExplainThemselves(t *testing.T) {
	t.Parallel()
	node := start(t, "")
	for _, p := range dt.Protocols() {
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			room := node.CreateRoom(t, nil)
			ann := room.Join(t, dt.User{Name: "Ann", Protocol: p})
			room.Join(t, dt.User{Name: "Ben", Protocol: dt.K3K})
			ann.WaitForVideo(t, "Ben")
			ann.WaitFor(t, dt.Event{Kind: dt.Joined, Name: "Ben"})
			dt.SetTimeout(ann, 100*time.Millisecond) // these waits never succeed
			who := "Ann (" + string(p) + "): "
			expectFatal(t, func(t testing.TB) { ann.WaitFor(t, dt.Event{Kind: dt.Left, Name: "Bob"}) }, who, "Bob left", "last events", "Ben")
			expectFatal(t, func(t testing.TB) { ann.WaitForAudio(t, "Bob") }, who+"expect audio from Bob", "Ben")
			expectFatal(t, func(t testing.TB) { ann.WaitForScreen(t, "Ben") }, who+"expect the screen of Ben")
			expectFatal(t, func(t testing.TB) { ann.WaitForHand(t, "Ben", true) }, who+"expect the hand of Ben to be up")
			expectFatal(t, func(t testing.TB) { ann.WaitFor(t, dt.Event{Kind: dt.Joined, Name: "Ben"}) }, who, "2 times")
		})
	}
}

func TestInvalidUse(t *testing.T) {
	t.Parallel()
	node := start(t, "dialects: [{name: asn}, {name: k3k}]")
	room := node.CreateRoom(t, nil)
	ann := room.Join(t, dt.User{Name: "Ann", Protocol: dt.ASN})
	for want, f := range map[string]func(t testing.TB){
		"User.Name is empty":       func(t testing.TB) { room.Join(t, dt.User{Protocol: dt.ASN}) },
		`unknown protocol "sip"`:   func(t testing.TB) { room.Join(t, dt.User{Name: "Ben", Protocol: "sip"}) },
		"disables ahoy":            func(t testing.TB) { room.Join(t, dt.User{Name: "Ben", Protocol: dt.Ahoy}) },
		"set User.Password":        func(t testing.TB) { node.Room("r").Join(t, dt.User{Name: "Ben", Protocol: dt.ASN, Moderator: true}) },
		"the client was admitted":  func(t testing.TB) { room.JoinRefused(t, dt.User{Name: "Ben", Protocol: dt.K3K}) },
		"does not support this":    func(t testing.TB) { ann.Say(t, "hello") },
		"recipient's name":         func(t testing.TB) { ann.SayTo(t, "", "hello") },
		`expect the event "typo"`:  func(t testing.TB) { ann.WaitFor(t, dt.Event{Kind: "typo"}) },
		"at least two clients":     func(t testing.TB) { dt.WaitForMedia(t, ann) },
		"POST /api/v1/rooms: 400 ": func(t testing.TB) { node.CreateRoom(t, map[string]any{"maximum": 2}) },
		"remove one of them":       func(t testing.TB) { dt.Start(t, dt.Options{Config: "{}", ConfigFile: "dragoman.yaml"}) },
		"roms":                     func(t testing.TB) { dt.Start(t, dt.Options{Config: "roms: []"}) },
	} {
		expectFatal(t, f, want)
	}
}
