//go:build !race || long

package replays

import (
	"os"
	"slices"
	"strings"
	"testing"

	"dragoman/config"
)

// TestRealClients replays the meeting that TestTappedMeeting in e2e/clients has recorded on two nodes, and a released one.
func TestRealClients(t *testing.T) {
	t.Parallel()
	s := startSite(t, 3)
	current, err := os.ReadFile("testdata/real-clients.jsonl")
	s.must(err)
	released, err := os.ReadFile("../testdata/efcbbfb/meeting.jsonl")
	s.must(err)
	for _, text := range slices.Compact([]string{string(current), string(released)}) {
		s.expectMatch(text)
	}
}

// TestReleasedLesson replays a file of 0.7.0, whose participants lost their consent to a recording in a breakout room.
func TestReleasedLesson(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	released, err := os.ReadFile("../testdata/b6385fb/meeting.jsonl")
	s.must(err)
	s.expectMatch(string(released))
}

// TestImportedSite replays a file of 0.9.0 from a site with type Room and ignore_room_case, on a node without them.
func TestImportedSite(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	released, err := os.ReadFile("testdata/imported-site.jsonl")
	s.must(err)
	s.expectMatch(string(released))
}

// TestReleasedMutes replays a tap of 0.9.0. A moderator mutes an OpenTalk user and a Spreed user, and disables and enables
// the microphones. The Spreed user then ends the mute by a silence.
func TestReleasedMutes(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	released, err := os.ReadFile("testdata/mutes.jsonl")
	s.must(err)
	s.expectMatch(string(released))
}

// TestReleasedMutesOfOneDialect replays a file of 0.9.0 that has the texts of its notices, and their sender's join and leave.
func TestReleasedMutesOfOneDialect(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1, func(c *config.Config) { c.Languages = []string{"de"} })
	s.proxy = s.nodes[0].URL() + "/k3k"
	released, err := os.ReadFile("testdata/mutes-k3k.jsonl")
	s.must(err)
	s.expectMatch(string(released))
}

func TestIncompleteMeetings(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	for reason, hold := range map[string]func(){
		"before the tap started": func() {
			s.join("ahoy", "Early", "")
			s.startTap()
			s.join("lobby", "Paula", "")
		},
		"through the admin API (lock)": func() {
			s.startTap()
			s.join("lobby", "Paula", "")
			s.must(s.operator.Lock(s.ctx, s.room, true))
		},
	} {
		s.room += "x"
		hold()
		text := s.stopTap()
		s.expectText(text, true, reason)
		if r, result := s.replay(s.parse(text)); len(r.Findings) > 0 || !strings.Contains(result, "the meeting cannot be replayed") {
			t.Errorf("%s: %s", reason, result)
		}
	}
}
