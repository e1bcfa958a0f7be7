//go:build !race || long

package replays

import (
	"context"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/transcript"
)

func moveStep(script *transcript.Script, from, to int) {
	step := script.Steps[from]
	step.T = script.Steps[to].T
	script.Steps = slices.Insert(slices.Delete(script.Steps, from, from+1), to, step)
}

func findAction(script *transcript.Script, who, do string) int {
	return slices.IndexFunc(script.Steps, func(step transcript.Step) bool { return step.Who == who && step.Do == do })
}

func findLast(script *transcript.Script, who string) int {
	for i, step := range slices.Backward(script.Steps) {
		if step.Who == who {
			return i
		}
	}
	return -1
}

func (s *site) expectScriptMatch(script *transcript.Script) {
	s.Helper()
	if r, result := s.replay(script); !r.Same() {
		s.Error(result)
	}
}

func TestSubscriptionOvertakesItsStream(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, kim := s.join("lobby", "Anna", ""), s.join("k3k", "Kim", "")
	s.must(anna.Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Anna", bridge.Camera, kim)
	script := s.parse(s.stopTap())
	moveStep(script, findRequest(script, "Kim", `"subscribe"`), findRequest(script, "Anna", `"publish"`))
	script.Steps = append(script.Steps, transcript.Step{Who: "Kim", Do: "media", Sees: []string{"Anna"}})
	s.expectScriptMatch(script)
}

func TestJoinRacesALeave(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, ben, kim := s.join("lobby", "Anna", ""), s.join("k3k", "Ben", ""), s.join("lobby", "Kim", "")
	s.must(ben.Leave(s.ctx))
	s.await(driver.Sight{What: driver.Left, Who: "Ben"}, anna, kim)
	script := s.parse(s.stopTap())
	moveStep(script, findAction(script, "Ben", "close"), findAction(script, "Kim", "dial"))
	for i := range script.Steps {
		script.Steps[i].T = float64(1 + i)
	}
	s.expectScriptMatch(script)
}

// TestStreamRacesALeave has a publisher whose stream is announced only after its leave.
func TestStreamRacesALeave(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, ben := s.join("lobby", "Anna", ""), s.join("livekit", "Ben", "")
	s.must(ben.Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Ben", bridge.Camera, anna)
	s.must(ben.Leave(s.ctx))
	s.await(driver.Sight{What: driver.Left, Who: "Ben"}, anna)
	script := s.parse(s.stopTap())
	first := slices.IndexFunc(script.Steps, func(step transcript.Step) bool { return step.Publish != "" })
	var actions, effects []transcript.Step
	for _, step := range script.Steps[first:] {
		switch step.T = script.Steps[first].T; {
		case step.Who == "Anna" && step.Dir == "<":
			effects = append(effects, step)
		case step.Who == "Ben" && step.Dir != "<":
			actions = append(actions, step)
		}
	}
	script.Steps = slices.Concat(script.Steps[:first], actions, effects)
	s.expectScriptMatch(script)
}

// TestRepeatedLineRacesALeave ends a client's recording before the second of two equal lines.
func TestRepeatedLineRacesALeave(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, kim := s.join("lobby", "Anna", ""), s.join("k3k", "Kim", "")
	for _, text := range []string{"ok", "and", "ok", "bye"} {
		s.must(anna.Say(s.ctx, "", text))
		s.await(driver.Sight{What: driver.Said, Text: text}, kim)
	}
	script := s.parse(s.stopTap())
	for range 3 {
		last := findLast(script, "Kim")
		script.Steps = slices.Delete(script.Steps, last, last+1)
	}
	s.expectScriptMatch(script)

	// Kim receives the first line only after Anna has sent all.
	moveStep(script, findLast(script, "Kim"), len(script.Steps)-1)
	s.expectScriptMatch(script)
}

// TestChatRacesALostConnection expects a line at the resumed connection, although the old one receives it.
func TestChatRacesALostConnection(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, ben := s.join("lobby", "Anna", ""), s.join("lobby", "Ben", "")
	s.must(anna.Say(s.ctx, "", "hello"))
	s.await(driver.Sight{What: driver.Said, Text: "hello"}, ben)
	ben.(driver.Requester).Drop()
	s.must(ben.(driver.Requester).Resume(s.ctx))
	script := s.parse(s.stopTap())
	line := script.Steps[slices.IndexFunc(script.Steps, func(step transcript.Step) bool {
		msg, _ := step.Msg.V.(map[string]any)
		return step.Who == "Ben" && msg["chat"] != nil
	})]
	line.Who = "Ben#2"
	script.Steps = append(script.Steps, line)
	for i := range script.Steps {
		script.Steps[i].T = float64(1 + i)
	}
	s.expectScriptMatch(script)
}

// TestUpdateRacesALeave ends a client's recording with a participant's update that the server skips after the leave.
func TestUpdateRacesALeave(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, ben := s.join("lobby", "Anna", ""), s.join("k3k", "Ben", "")
	s.must(ben.Leave(s.ctx))
	s.await(driver.Sight{What: driver.Left, Who: "Ben"}, anna)
	script := s.parse(s.stopTap())
	removal := &script.Steps[findLast(script, "Anna")]
	state, _ := removal.Msg.V.(map[string]any)
	if state["gone"] != true {
		t.Fatalf("Anna's last step is %v, want the removal of Ben", state)
	}
	delete(state, "gone")
	state["is"] = map[string]any{"away": true}
	s.expectScriptMatch(script)

	// After a lost connection, the removal shows a server without a grace period.
	script.Steps[findAction(script, "Ben", "close")].Abrupt = true
	var cancel context.CancelFunc
	s.ctx, cancel = context.WithTimeout(s.ctx, 4*time.Second)
	defer cancel()
	if r, _ := s.replay(script); r.Same() {
		t.Error("the replay accepts a removal in place of a lost participant's update")
	}
}

// TestPublisherStopsBeforeItsSubscriber replays an NkMEDIA client that destroys a subscription which the server has just ended.
func TestPublisherStopsBeforeItsSubscriber(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, ben := s.join("lobby", "Anna", ""), s.join("nkmedia", "Ben", "")
	s.must(anna.Publish(s.ctx, bridge.Camera))
	s.awaitVideo("Anna", bridge.Camera, ben)
	s.must(ben.Leave(s.ctx))
	s.await(driver.Sight{What: driver.Left, Who: "Ben"}, anna)
	s.must(anna.Unpublish(s.ctx, bridge.Camera))
	script := s.parse(s.stopTap())
	moveStep(script, findRequest(script, "Anna", `"unpublish"`), findRequest(script, "Ben", `"destroy"`))
	s.expectScriptMatch(script)
}
