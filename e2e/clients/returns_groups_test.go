//go:build clients

package clients

import (
	"encoding/json"
	"slices"
	"time"

	k3k "dragoman/dialects/k3k/client"
)

// openGroup replaces the breakout rooms with one for the guest, and returns its ID.
func (m *returnMeeting) openGroup(name string) string {
	m.must(m.host.StartBreakouts(m.Context(), []k3k.Group{{Name: name, Assignments: []string{m.guestID}}}, 0))
	var started k3k.Breakouts
	m.await("start of "+name, func() bool {
		for _, x := range m.readHostLog() {
			if x.Namespace == "breakout" && x.Name == "started" {
				m.must(json.Unmarshal(x.Raw, &started))
			}
		}
		return len(started.Rooms) > 0 && started.Rooms[0].Name == name
	})
	return started.Rooms[0].ID
}

// enterGroup moves the guest into a new breakout room, and returns its ID.
func (m *returnMeeting) enterGroup() string {
	id := m.openGroup("Red room")
	if m.guest.kind == "opentalk" {
		m.guest.choose("Join Room")
	}
	m.await("breakout room", func() bool { return m.findGuest().Group != "" && m.displays("Red room") && !m.listsHost() })
	return id
}

// checkVisits checks that the page lists the host only while both are in one room. group is the open breakout room, if any.
func (m *returnMeeting) checkVisits(group string) {
	m.guest.call("waitFor", "[data-testid=toolbarAudioButton]")
	<-time.After(quietTime)
	if m.displays("Join Room") {
		m.guest.choose("Join Room")
		m.await("assigned room", func() bool { return m.findGuest().Group != "" })
	}
	if m.displays("BreakoutRoom stopped") {
		m.guest.call("leaveGroup", true)
		m.await("main room", m.isGuestInMainRoom)
	}
	isInGroup := m.findGuest().Group != ""
	m.Log("the guest is in a breakout room:", isInGroup)
	m.await("list after the return", func() bool { return m.listsHost() != isInGroup })
	if group != "" {
		m.joinHost(group)
		m.await("list with the host in the group", func() bool { return m.listsHost() == isInGroup })
	}
	m.must(m.host.Leave(m.Context()))
	m.await("list without the host", func() bool { return !m.listsHost() })
	m.joinHost("")
	m.await("list with the host in the main room", func() bool { return m.listsHost() != isInGroup })
}

func (m *returnMeeting) resetGuest() {
	m.guest.upstream.reset()
	m.guest.call("shows", "Reconnecting to the room")
}

func (m *returnMeeting) missGroupsEnd() {
	m.enterGroup()
	m.resetGuest()
	m.must(m.host.StopBreakouts(m.Context()))
	m.guest.upstream.restore()
	m.checkVisits("")
}

func (m *returnMeeting) missNewGroups() {
	m.enterGroup()
	m.resetGuest()
	group := m.openGroup("Blue room")
	m.guest.upstream.restore()
	m.checkVisits(group)
}

func (m *returnMeeting) resetInCountdown() {
	m.enterGroup()
	m.must(m.host.StopBreakouts(m.Context()))
	m.guest.call("shows", "BreakoutRoom stopped")
	m.resetGuest()
	m.guest.upstream.restore()
	m.checkVisits("")
}

func (m *returnMeeting) reopenLink() {
	group := m.enterGroup()
	m.guest.join()
	m.checkVisits(group)
}

func (m *returnMeeting) reloadInCountdown() {
	group := m.openGroup("Red room")
	m.guest.call("shows", "Join Room")
	m.guest.join()
	m.checkVisits(group)
}

// hasConsent reports the guest's consent to the recording, as the host has last received it.
func (m *returnMeeting) hasConsent() bool {
	for _, x := range slices.Backward(m.readHostLog()) {
		if x.Namespace == "control" && x.ID == m.guestID {
			var person struct {
				Recording struct {
					Consents bool `json:"consents_recording"`
				}
			}
			m.must(json.Unmarshal(x.Raw, &person))
			return person.Recording.Consents
		}
	}
	return false
}

func (m *returnMeeting) keepConsent() {
	m.must(m.host.StartRecording(m.Context()))
	if m.guest.kind == "opentalk" {
		m.guest.choose("Accept")
	} else {
		m.await("question", func() bool { return m.displays("/consent yes") })
		m.guest.call("say", "/consent yes")
	}
	m.await("consent", m.hasConsent)
	m.enterGroup()
	m.must(m.host.StopBreakouts(m.Context()))
	if m.guest.kind == "opentalk" {
		m.guest.call("leaveGroup", true)
	}
	m.await("main room", func() bool { return m.isGuestInMainRoom() && m.listsHost() })
	m.await("consent after the return", m.hasConsent)
	want := map[string]int{"opentalk": 1, "spreed": 2}[m.guest.kind] // Spreed's page still has the confirmation of the consent
	m.await("reminder", func() bool { return m.count("chat", "To be left out, send /consent no") == want })
}
