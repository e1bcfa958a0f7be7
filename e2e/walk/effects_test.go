package walk

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
)

// effect is a burst, and the state that its last step must change. A toggle must also change it back.
type effect struct {
	burst    string
	isToggle bool
	read     func(*walk) any // nil: the burst only prepares the next one
}

func readFact(f fact) func(*walk) any {
	return func(w *walk) any { return w.room.find("view1").facts()[f] }
}

func readDevice(d device) func(*walk) any {
	return func(w *walk) any { return w.room.find("view1").devices[d] == bridge.Live }
}

func readPage(read func(*meetingView) any) func(*walk) any {
	return func(w *walk) (value any) {
		t := w.findTab("view1")
		t.locked(func() { value = read(t.app.(*meetingView)) })
		return value
	}
}

func readText(text string) func(*walk) any {
	return readPage(func(v *meetingView) any { return strings.Contains(v.lastText, text) })
}

func readSettings(w *walk) any { return w.room.settings() }
func countGroups(w *walk) any  { return len(w.room.groups) }
func countBans(w *walk) any    { return len(w.room.bans) }

// effects is one meeting without faults or concurrent steps, so its result does not depend on a race.
var effects = []effect{
	{"mute view1", true, readDevice(microphone)},
	{"camera view1", true, readDevice(camera)},
	{"share view1", true, readDevice(screen)},
	{"hand view1", true, readFact(handFact)},
	{"sign-in", true, func(w *walk) any { return w.room.find("view2").User }},
	{"share view1, hand view1, say host", false, nil},
	{"stop-microphone view1", false, readDevice(microphone)},
	{"stop-camera view1", false, readDevice(camera)},
	{"stop-screen view1", false, readDevice(screen)},
	{"force-mute view1", true, readFact(muteFact)},
	{"microphones", true, readSettings},
	{"limit-screens", true, readSettings},
	{"presenter view1", true, readFact(screenFact)},
	{"give-name view1", false, readFact(nameFact)},
	{"lower-hand view1", false, readFact(handFact)},
	{"allow-hands", true, readSettings},
	{"clear-chat", false, readPage(func(v *meetingView) any { return len(v.shown) })},
	{"share-chat", true, readSettings},
	{"allow-chat", true, readSettings},
	{"poll", true, func(w *walk) any { return len(w.room.polls) }},
	{"timer", true, readSettings},
	{"stop-agents", false, func(w *walk) any { return w.room.main().CaptionsStopped }},
	{"title", false, func(w *walk) any { return w.room.main().Title }},
	{"password", false, func(w *walk) any { return w.room.main().Secured[bridge.Listener] }},
	{"open-groups 0", false, countGroups},
	{"assign view1 1", false, readFact(roomFact)},
	{"force-mute view1", true, readFact(muteFact)},
	{"message-groups", false, readText("Five more minutes")},
	{"close-groups", false, countGroups},
	{"waiting-room", true, readSettings},
	{"send-back view1", false, readFact(roomFact)},
	{"message-waiting", false, readText("We start soon")},
	{"admit-all", false, readFact(roomFact)},
	{"promote view1", true, readFact(roleFact)},
	{"lock", true, readSettings},
	{"kick view1", false, readFact(roomFact)},
	{"ban view2", false, countBans},
	{"lift-bans 0", false, countBans},
	{"join-all, wait 3s, admit-all", false, nil},
	{"ban view2", false, countBans},
	{"lift-bans 2", false, countBans},
	{"debrief", false, readFact(roomFact)},
	{"end", false, func(w *walk) any { return len(w.room.members) }},
}

// An impossible step does nothing, so a mistake in its condition would silently remove it from all plans.
func TestEveryActionTakesEffect(t *testing.T) {
	for _, a := range actions {
		if !slices.ContainsFunc(effects, func(e effect) bool { return e.read != nil && strings.Fields(e.burst)[0] == a.name }) {
			t.Errorf("the action %s has no row in effects", a.name)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		w := startWalk(t, withoutRefusals+" chair view1 view2", newLog(t))
		defer w.stop()
		w.playEffect(effect{burst: "wait 2s"})
		for _, e := range effects {
			w.playEffect(e)
		}
	})
}

func TestBrowserStepsTakeEffect(t *testing.T) {
	readAccount := func(w *walk) any { return w.room.find("max1").User + w.room.find("cleo").User }
	readCookie := func(w *walk) any { return w.school.cookie }
	synctest.Test(t, func(t *testing.T) {
		w := startWalk(t, withExpiry+" max1 cleo", newLog(t))
		defer w.stop()
		for _, e := range []effect{
			{"wait 2s", false, nil},
			{"switch-user", true, readAccount},
			{"switch-guest", false, readCookie},
			{"other-tab cleo", true, readCookie},
			{"switch-user", false, readAccount},
			{"expire, switch-guest", false, readAccount},
		} {
			w.playEffect(e)
		}
		if w.school.account != "max" {
			t.Errorf("the browser has the cookie of %q, want the expired one of max", w.school.account)
		}
	})
}

func (w *walk) playEffect(e effect) {
	run := func() {
		if found := w.playBursts(e.burst); len(found) > 0 {
			w.t.Fatalf("%s: %v", e.burst, found)
		}
	}
	if e.read == nil {
		run()
		return
	}
	before := e.read(w)
	if run(); e.read(w) == before {
		w.t.Errorf("%s has no effect: the state is still %+v", e.burst, before)
	}
	if !e.isToggle {
		return
	}
	if run(); e.read(w) != before {
		w.t.Errorf("a second %s does not undo the first: the state is %+v, want %+v", e.burst, e.read(w), before)
	}
}
