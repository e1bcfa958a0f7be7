//go:build long

package replays

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/transcripttest"
)

// edit reads a transcript with the default timeouts, after a change of its text.
func (s *site) edit(text, old, new string) *transcript.Script {
	s.Helper()
	s.expectText(text, true, old)
	script, err := transcript.Read(strings.NewReader(strings.Replace(text, old, new, 1)))
	s.must(err)
	return script
}

// TestChangedSetting replays a meeting in a room that has a waiting room, which the recorded one lacked.
func TestChangedSetting(t *testing.T) {
	t.Parallel()
	for _, d := range driver.Clients() {
		t.Run(d.Name, func(t *testing.T) {
			s := startSite(t, 1)
			s.createRoom(s.room)
			s.startTap()
			first := s.join(d.Name, "Anna", "")
			s.join("lobby", "Ben", "")
			s.must(first.Leave(s.ctx))
			script := s.edit(s.stopTap(), `"waiting_room":false`, `"waiting_room":true`)
			// The connection on which Ahoy creates the room may outlast the join.
			script.Steps = slices.DeleteFunc(script.Steps, func(step transcript.Step) bool { return step.Who == "ahoy" && step.Do == "close" })
			r, result := s.replay(script)
			want := replay.Waiting
			if d.Name == "livekit" { // its waiting clients only lack permissions
				want = ""
			}
			if f := r.First(); f == nil || f.Problem != want || len(r.Untried) == 0 || r.Took > 10*time.Second {
				t.Error(result)
			}
		})
	}
}

// TestAddedChat adds steps to a recording, as an author does.
func TestAddedChat(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.startTap()
	anna, ben := s.join("lobby", "Anna", ""), s.join("k3k", "Ben", "")
	<-time.After(4 * time.Second) // longer than the replay's window for races
	carla := s.join("ahoy", "Carla", "")
	s.must(anna.Say(s.ctx, "", "recorded"))
	s.await(driver.Sight{What: driver.Said, Text: "recorded"}, ben, carla)
	text := s.stopTap()

	const say = `{"who":"Anna","dir":">","msg":{"type":"say","id":99,"text":"added"}}` + "\n"
	expect := func(line string) string {
		return `{"who":"Ben","dir":"<","within":"5s","msg":{"chat":{"text":"` + line + `","$rest":true}}}` + "\n"
	}
	const pause = `{"do":"wait","for":"1s"}` + "\n"
	s.expectMatch(text + say + expect("added") + pause)
	r, result := s.replay(s.edit(text+say+expect("other"), "\n", "\n"))
	if r.Same() || r.First().Line != strings.Count(text, "\n")+2 {
		t.Error(result)
	}
	r, result = s.replay(s.edit(text+say+expect("added"), `"say","id":99`, `"speak","id":99`))
	if f := r.First(); f == nil || f.Problem != replay.ExtraError || f.Line != strings.Count(text, "\n")+1 {
		t.Error("the refused request is not the first difference:", result)
	}
}

// TestEditedMeetings plants seeded faults in the expectations of shipped meetings. A replay may pass only if it counts the
// edited step as optional.
func TestEditedMeetings(t *testing.T) {
	t.Parallel()
	const faults = 60
	var failed, marked atomic.Int32
	files := []string{"testdata/real-clients.jsonl", "testdata/mutes.jsonl", "../testdata/f81e182b/meeting.jsonl"}
	t.Run("seed", func(t *testing.T) {
		for seed := range uint64(faults) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				s := startSite(t, 1)
				s.failFast = true
				text, err := os.ReadFile(files[seed%uint64(len(files))])
				s.must(err)
				f, _ := transcripttest.Plant(s.edit(string(text), "\n", "\n"), rand.New(rand.NewPCG(seed, 0)))
				r, result := s.replay(f.Script)
				switch {
				case r.Same() && !slices.Contains(r.Optional, f.Lines[0]):
					t.Errorf("the replay passes, although in line %d %s", f.Lines[0], f.What)
				case r.Same():
					t.Logf("optional: in line %d %s", f.Lines[0], f.What)
				case f.IsMarked(r):
					failed.Add(1)
					marked.Add(1)
				default:
					failed.Add(1)
					t.Logf("in line %d %s, but: %s", f.Lines[0], f.What, result)
				}
			})
		}
	})
	t.Logf("of %d faults, %d fail, and %d are marked", faults, failed.Load(), marked.Load())
	if failed.Load()*4 < faults*3 || marked.Load()*100 < failed.Load()*95 {
		t.Fail()
	}
}

func (s *site) createRoom(name string) {
	_, err := s.operator.Create(s.ctx, admin.Spec{ID: name, Keep: true})
	s.must(err)
}

// TestSlowJoinBesideWaitingGuest replays a meeting whose guest waits, as recorded, while a moderator's join is slow.
func TestSlowJoinBesideWaitingGuest(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	_, err := s.operator.Create(s.ctx, admin.Spec{ID: s.room, Keep: true, Settings: admin.Settings{Settings: bridge.Settings{WaitingRoom: true}}, Secrets: map[string]string{"moderator": "sesame"}})
	s.must(err)
	s.startTap()
	d, _ := driver.Lookup("livekit")
	addr, path := s.nodes[0].Place("livekit")
	guest := d.New(driver.Options{Addr: addr, Path: path, Name: "Gus"})
	s.Cleanup(guest.Close)
	knock, cancel := context.WithTimeout(s.ctx, 2*time.Second)
	defer cancel()
	_ = guest.Join(knock, s.room, bridge.NoRole) // nobody admits the guest
	d, _ = driver.Lookup("ahoy")
	addr, path = s.nodes[0].Place("ahoy")
	ben := d.New(driver.Options{Addr: addr, Path: path, Name: "Ben", Secrets: map[bridge.Role]string{bridge.Moderator: "sesame"}})
	s.Cleanup(ben.Close)
	s.must(ben.Join(s.ctx, s.room, bridge.Moderator))
	text := s.stopTap()
	s.plant(func(_ *faultProxy, _, frame string) string {
		if strings.Contains(frame, "CONFERENCE_JOIN_response") {
			<-time.After(2 * time.Second)
		}
		return frame
	})
	s.expectMatch(text)
}
