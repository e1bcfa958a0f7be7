//go:build clients

package clients

import (
	"net/http"

	k3k "dragoman/dialects/k3k/client"
)

// choose clicks several controls in turn.
func (p *page) choose(labels ...string) {
	for _, label := range labels {
		p.call("choose", label)
	}
}

func (m moderatedMeeting) chooseForGuest(label string) {
	m.owner.choose("People", "open participant more menu|Open participant menu", label)
}

func (m moderatedMeeting) awaitSilence(step string) {
	m.await(step, func() bool { return !m.hearsGuest() })
}

func (m moderatedMeeting) unmuteGuest() {
	m.guest.call("press", "Audio")
	m.await("unmuted", m.hearsGuest)
}

// rejoinGuest turns the waiting room off, which a removal has turned on, and joins again.
func (m moderatedMeeting) rejoinGuest() {
	m.chooseFromMenu("Disable waiting room")
	m.guest.join()
	m.unmuteGuest()
}

func (m moderatedMeeting) muteGuest() {
	m.owner.choose("Mute participants", "All", "Home")
	m.guest.call("notifies", "You were muted by "+m.owner.name)
	m.awaitSilence("muted")
	m.unmuteGuest()
}

func (m moderatedMeeting) changeRoles() {
	m.chooseForGuest("Revoke presenter role")
	m.guest.call("notifies", "Your presenter role has been revoked")
	m.chooseForGuest("Grant presenter role")
	m.guest.call("notifies", "You got the presenter role")
	m.savePages("roles")
}

func (m moderatedMeeting) operateSwitches() {
	m.guest.call("press", "Handraise")
	m.owner.choose("Reset raised hands", "All", "Home")
	m.guest.call("notifies", "Your raised hand was reset")
	for _, c := range []struct{ label, notification string }{
		{"Disable handraises", "Handraises were disabled"},
		{"Enable handraises", "Handraises were enabled"},
		{"Disable chat", "Chat was disabled"},
		{"Enable chat", "Chat was enabled"},
		{"Clean global chat", "The global chat has been deleted"},
	} {
		m.chooseFromMenu(c.label)
		m.guest.call("notifies", c.notification)
	}
	m.savePages("switches")
}

func (m moderatedMeeting) runTimers() {
	m.owner.choose("Timer", "Start Timer")
	m.guest.call("shows", "A timer was started")
	m.savePages("timer")
	m.owner.choose("End timer", "Coffee break", "Start coffee break")
	m.awaitSilence("coffee break")
	m.owner.choose("Stop coffee break", "Home")
	m.guest.choose("Back to the conference")
	m.unmuteGuest()
}

func (m moderatedMeeting) runPoll() {
	m.owner.choose("Poll", "Create new poll")
	m.owner.call("draftPoll", "Lunch?")
	m.owner.choose("Start|Start poll")
	m.guest.call("vote", "pizza")
	m.owner.choose("End Poll", "Home")
	m.guest.call("shows", "100.0%")
	m.savePages("poll")
	for _, p := range m.pages {
		p.call("closePoll", true)
	}
}

func (m moderatedMeeting) openGroups() {
	m.owner.choose("Create breakout rooms")
	m.owner.call("click", "[name$=istribution]")
	m.owner.choose("Start rooms")
	m.guest.choose("Join Room")
	m.awaitSilence("groups")
	m.owner.choose("Close Room", "Home")
	m.guest.choose("Leave Room")
	m.await("groups closed", m.hearsGuest)
}

func (m moderatedMeeting) popOut() {
	m.guest.call("press", "Video")
	m.owner.call("popOut", true)
	m.await("popout", m.hearsGuest)
	m.guest.call("press", "Video")
}

func (m moderatedMeeting) sendToWaitingRoom() {
	m.chooseForGuest("Move participant to waiting room")
	m.guest.call("shows", "You are currently in the waiting room")
	m.awaitSilence("waiting room")
	m.owner.call("click", "[data-testid=waiting-list-button]")
	m.owner.choose("Approve all")
	m.guest.choose("Chat")
	m.chooseFromMenu("Disable waiting room")
	m.unmuteGuest()
}

func (m moderatedMeeting) kickGuest() {
	m.chooseForGuest("Remove participant")
	m.owner.choose("Confirm")
	m.guest.call("notifies", "You were removed")
	m.awaitSilence("kick")
	m.rejoinGuest()
}

// visitDashboard finds the link for guests, and downloads a recording.
func (m moderatedMeeting) visitDashboard() {
	for _, p := range m.pages {
		m.must(p.tab.Open(m.Context(), p.origin+"/config.js")) // FFmpeg composes recordings only in idle CPU time
	}
	owner := k3k.REST{Base: m.owner.origin + "/k3k", Token: "olivia"}
	m.await("composition", func() bool {
		var assets []any
		m.must(owner.Do(m.Context(), http.MethodGet, "/rooms/"+m.room+"/assets", nil, &assets))
		return len(assets) > 0
	})
	m.owner.call("logIn", true)
	m.must(m.owner.tab.Open(m.Context(), m.owner.origin+"/dashboard/meetings/"+m.values["event"]))
	m.owner.call("waitFor", `input[value*="`+m.values["invite"]+`"]`)
	m.owner.call("download", "Download")
	m.savePages("dashboard")
}
