//go:build clients

package clients

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/browser"
)

// moderatedMeeting has two pages of OpenTalk's frontend.
type moderatedMeeting struct {
	*site
	owner, guest *page
	recordings   string // the recorder's directory
}

func TestOpenTalkModeration(t *testing.T) {
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return c.kind != "opentalk" || !strings.Contains(c.label, "1.22") })
	if len(clients) == 0 || *recordDir != "" {
		t.Skip("NOT TESTED: needs opentalk-1.22, and no -record")
	}
	setUpNetwork(t)
	m := moderatedMeeting{recordings: t.TempDir()}
	t.Setenv("DRAGOMAN_RECORDER_DIR", m.recordings)
	m.site = startSite(t, clients)
	m.owner, m.guest = m.addPage(clients[0]), m.addPage(clients[0])
	m.must(m.owner.tab.Preload(`probe.owner = "olivia"`))
	for _, p := range m.pages {
		m.must(p.tab.Preload("probe.muted = true"))
		m.must(p.tab.Show(t.Context(), browser.Screen{Width: 1000, Height: 640}))
		p.join()
	}
	for _, p := range m.pages {
		p.call("press", "Audio")
	}
	m.await("join", m.hearsGuest)

	for _, step := range []struct {
		name string
		run  func()
	}{
		{"recordings", m.recordRepeatedly},
		{"microphones", m.disableMicrophones},
		{"rename", m.renameGuest},
		{"debriefing", m.debrief},
	} {
		if regexp.MustCompile(*onlySteps).MatchString(step.name) {
			step.run()
		}
	}
}

func (m moderatedMeeting) recordRepeatedly() {
	m.record("first recording", "choose", "Accept")
	m.record("second recording", "shows", "because you consented earlier")
	m.visitBreakoutRoom()
	m.record("recording after breakout rooms", "shows", "because you consented earlier")
}

func (m moderatedMeeting) chooseFromMenu(label string) {
	m.owner.call("press", "Menu")
	m.owner.call("choose", label)
}

func (m moderatedMeeting) await(step string, ok func() bool) {
	m.Helper()
	reached := poll(ok)
	m.savePages(step)
	if !reached {
		m.Fatalf("%s failed; screenshots and logs are in %s", step, *outDir)
	}
	m.Log(step)
}

// record starts a recording, calls a method of both pages, and stops when the recorder has a file of each.
func (m moderatedMeeting) record(step, method, argument string) {
	captures := func() []string {
		all, err := filepath.Glob(filepath.Join(m.recordings, "captures", "*", "index.jsonl"))
		m.must(err)
		return all
	}
	earlier := captures()
	m.chooseFromMenu("Start recording")
	for _, p := range m.pages {
		p.call(method, argument)
	}
	m.await(step, func() bool {
		return slices.ContainsFunc(captures(), func(path string) bool {
			data, _ := os.ReadFile(path) // the next attempt reads it again
			index := string(data)
			hasBoth := strings.Contains(index, `"`+m.owner.name+`"`) && strings.Contains(index, `"`+m.guest.name+`"`)
			return !slices.Contains(earlier, path) && hasBoth && strings.Contains(index, "source-1-") && strings.Contains(index, "source-2-")
		})
	})
	m.chooseFromMenu("Stop recording")
}

func (m moderatedMeeting) visitBreakoutRoom() {
	var id bridge.ParticipantID
	m.must(id.UnmarshalText([]byte(m.participantIDs()[m.guest.name])))
	path, plan := "rooms/"+m.room+"/breakouts", admin.OpenBreakouts{Groups: []admin.GroupSpec{{Name: "Red room", Participants: []bridge.ParticipantID{id}}}}
	m.must(m.nodes[0].callAdmin(http.MethodPost, path, plan, nil))
	m.guest.call("choose", "Join Room")
	m.guest.call("shows", "Red room")
	m.await("breakout room", func() bool { return !m.hearsGuest() })
	m.must(m.nodes[0].callAdmin(http.MethodDelete, path, nil, nil))
	m.guest.call("choose", "Leave Room")
	m.await("main room", m.hearsGuest)
}

func (m moderatedMeeting) hearsGuest() bool {
	tones, err := eval[[]int](m.owner, "probe.findTones()")
	m.must(err)
	return slices.Contains(tones, m.guest.number)
}

func (m moderatedMeeting) renameGuest() {
	for _, label := range []string{"People", "open participant more menu", "Rename participant"} {
		m.owner.call("choose", label)
	}
	m.guest.name = "Zoe"
	m.owner.call("submitName", m.guest.name)
	m.guest.call("shows", "changed the display name")
	m.savePages("rename")
	m.owner.call("choose", "Chat")
	m.owner.call("shows", m.guest.name)
}

func (m moderatedMeeting) disableMicrophones() {
	m.chooseFromMenu("Disable microphones")
	m.guest.call("shows", "Microphones were disabled")
	m.await("microphones disabled", func() bool { return !m.hearsGuest() })
	m.chooseFromMenu("Enable microphones")
	m.guest.call("press", "Audio")
	m.await("microphones enabled", m.hearsGuest)
}

func (m moderatedMeeting) debrief() {
	m.owner.call("choose", "Debriefing")
	m.owner.call("choose", "For moderator")
	m.guest.call("shows", "The conference was closed by the moderator")
	m.owner.call("shows", "Debriefing initiated")
	m.await("debriefing", func() bool { return len(m.participantIDs()) == 1 })
}
