//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"time"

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
	m.guest.call("awaitLastSocket", true)
	m.guest.call("press", "Audio")
	m.await("unmuted", m.hearsGuest)
}

// awaitGuestsReturn waits until the guest is audible after a breakout room.
func (m moderatedMeeting) awaitGuestsReturn() {
	if m.guest.resetsDevices() {
		m.guest.call("waitFor", "[data-testid=ParticipantWindow]")
		m.guest.call("awaitLastSocket", true)
		m.guest.call("press", "Audio")
	}
	m.await("main room", m.hearsGuest)
}

// rejoinGuest turns the waiting room off, which a removal has turned on, and joins again.
func (m moderatedMeeting) rejoinGuest() {
	m.chooseFromMenu("Disable waiting room")
	m.guest.join()
	m.unmuteGuest()
}

func (m moderatedMeeting) muteGuest() {
	m.owner.choose("Mute participants")
	m.owner.call("waitFor", ".MuiCheckbox-root") // the list is empty at first
	m.owner.choose("All", "Home")
	m.guest.call("notifies", "You were muted by "+m.owner.name)
	m.awaitSilence("muted")
	m.unmuteGuest()
}

func (m moderatedMeeting) changePresenter() {
	m.chooseForGuest("Revoke presenter role")
	m.guest.call("notifies", "Your presenter role has been revoked")
	m.chooseForGuest("Grant presenter role")
	m.guest.call("notifies", "You got the presenter role")
	m.savePages("presenter")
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
	if m.owner.openTalk2() < "2.8" {
		m.Log("NOT TESTED: the older form for breakout rooms, which needs more participants")
		return
	}
	m.owner.choose("Create breakout rooms")
	m.owner.call("click", "[name$=istribution]")
	m.owner.choose("Start rooms")
	m.guest.choose("Join Room")
	m.awaitSilence("groups")
	m.owner.choose("Close Room", "Home")
	m.guest.call("leaveGroup", true)
	m.awaitGuestsReturn()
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
	m.owner.call("click", "[data-testid=waiting-list-button], [aria-controls=waiting-list-popover]")
	m.owner.choose("Approve all")
	m.guest.choose("Chat")
	m.chooseFromMenu("Disable waiting room")
	m.unmuteGuest()
}

func (m moderatedMeeting) kickGuest() {
	m.chooseForGuest("Remove participant")
	if m.owner.openTalk2() >= "2.5" {
		m.owner.choose("Confirm")
	}
	m.guest.call("notifies", "You were removed")
	m.awaitSilence("kick")
	m.rejoinGuest()
}

func (m moderatedMeeting) restAs(user string) k3k.REST {
	return k3k.REST{Base: m.owner.origin + "/k3k", Token: user}
}

// readHistory finds the oldest line of a chat of two pages, by the search and by scrolling.
func (m moderatedMeeting) readHistory() {
	m.owner.choose("People") // rendering each line would take longer
	m.guest.choose("People")
	pass, err := m.restAs("olivia").Start(m.Context(), m.room, "")
	m.must(err)
	writer, err := k3k.Join(m.Context(), k3k.Config{URL: "ws://" + m.nodes[0].addr() + "/k3k/signaling", Name: "Olivia"}, pass)
	m.must(err)
	defer writer.Close()
	for i := range 105 {
		m.must(writer.Act(m.Context(), "chat", "send_message", map[string]any{"scope": "global", "content": fmt.Sprintf("Line %d.", i)}))
		<-time.After(20 * time.Millisecond) // the page sorts by milliseconds
	}
	m.guest.join()
	m.guest.call("shows", "Line 104.")
	m.guest.call("search", "line 1.")
	m.guest.call("shows", "Line 1.")
	m.guest.call("search", "")
	m.guest.call("scrollsTo", "Line 0.")
	m.savePages("history")
	m.must(writer.Leave(m.Context()))
}

// promoteUser joins the guest's page as an invitee, because the page offers the moderator's role only for users.
func (m moderatedMeeting) promoteUser() {
	var uma struct{ ID string }
	m.must(m.restAs("uma").Login(m.Context(), "uma"))
	m.must(m.restAs("uma").Do(m.Context(), http.MethodGet, "/users/me", nil, &uma))
	m.must(m.restAs("olivia").Do(m.Context(), http.MethodPost, "/events/"+m.values["event"]+"/invites", map[string]string{"invitee": uma.ID}, nil))
	m.must(m.guest.tab.Preload(`probe.owner = "uma"`))
	m.guest.join()
	m.unmuteGuest()
	for range 2 {
		m.chooseForGuest("Grant moderator right")
		m.owner.call("shows", "You have given")
		m.guest.call("shows", "You have been granted moderation rights")
		m.savePages("promotion")
		m.chooseForGuest("Revoke moderator right")
		m.owner.call("shows", "You have revoked")
		m.guest.call("shows", "Your moderation rights have been revoked")
	}
}

// visitDashboard finds the link for guests, and downloads a recording.
func (m moderatedMeeting) visitDashboard() {
	for _, p := range m.pages {
		m.must(p.tab.Open(m.Context(), p.origin+"/config.js")) // FFmpeg composes recordings only in idle CPU time
	}
	m.await("composition", func() bool {
		var assets []any
		m.must(m.restAs("olivia").Do(m.Context(), http.MethodGet, "/rooms/"+m.room+"/assets", nil, &assets))
		return len(assets) > 0
	})
	m.owner.call("logIn", true)
	m.must(m.owner.tab.Open(m.Context(), m.owner.origin+"/dashboard/meetings/"+m.values["event"]))
	m.owner.call("waitFor", `input[value*="`+m.values["invite"]+`"]`)
	m.owner.call("download", "Download")
	m.savePages("dashboard")
}
