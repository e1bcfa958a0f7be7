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
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return c.openTalk2() == "" && !strings.Contains(c.label, "opentalk-1.22") })
	if len(clients) == 0 || *recordDir != "" {
		t.Skip("NOT TESTED: needs OpenTalk 1.22 or later, and no -record")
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

	run := func(name string, step func()) {
		if regexp.MustCompile(*onlySteps).MatchString(name) {
			step()
			m.Log("passed:", name)
		}
	}
	run("recordings", m.recordRepeatedly)
	for range 2 {
		run("microphones", m.disableMicrophones)
		run("rename", m.renameGuest)
		if m.owner.openTalk2() != "" {
			run("mute", m.muteGuest)
			run("presenter", m.changePresenter)
			run("switches", m.operateSwitches)
			run("timers", m.runTimers)
			run("poll", m.runPoll)
			run("groups", m.openGroups)
			run("popout", m.popOut)
			run("waiting room", m.sendToWaitingRoom)
			run("kick", m.kickGuest)
		}
		run("debriefing", m.debrief)
	}
	if m.owner.openTalk2() != "" {
		run("history", m.readHistory)
		run("promotion", m.promoteUser)
		run("recordings on the dashboard", m.visitDashboard)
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
	m.guest.call("leaveGroup", true)
	m.awaitGuestsReturn()
}

func (m moderatedMeeting) hearsGuest() bool {
	tones, err := eval[[]int](m.owner, "probe.findTones()")
	m.must(err)
	return slices.Contains(tones, m.guest.number)
}

func (m moderatedMeeting) renameGuest() {
	m.chooseForGuest("Rename participant")
	m.guest.name += " Lee"
	m.owner.call("submitName", m.guest.name)
	m.guest.call("notifies", "changed the display name")
	m.savePages("rename")
	m.owner.call("shows", m.guest.name)
}

func (m moderatedMeeting) disableMicrophones() {
	m.chooseFromMenu("Disable microphones")
	m.guest.call("notifies", "Microphones were disabled")
	m.await("microphones disabled", func() bool { return !m.hearsGuest() })
	m.chooseFromMenu("Enable microphones")
	m.guest.call("press", "Audio")
	m.await("microphones enabled", m.hearsGuest)
}

func (m moderatedMeeting) debrief() {
	m.owner.call("choose", "Debriefing")
	m.owner.call("choose", "For moderator")
	m.guest.call("notifies", "The conference was closed by the moderator")
	m.owner.call("notifies", "Debriefing initiated")
	m.await("debriefing", func() bool { return len(m.participantIDs()) == 1 })
	m.owner.call("choose", "Home")
	m.rejoinGuest()
}
