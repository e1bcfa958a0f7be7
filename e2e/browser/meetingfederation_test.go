//go:build long && !race

package browser

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// startFederatedSite starts a development node with the room r, and returns a function that joins it in the meeting view.
func startFederatedSite(t *testing.T, o node.Options, s bridge.Settings) (*node.Node, func(name string, moderator bool, query string) *guest) {
	n := node.Start(t, o)
	operator := node.Operator(n.Admin())
	_, err := operator.Create(t.Context(), admin.Spec{ID: "r", Keep: true, Settings: admin.Settings{Settings: s}})
	check(t, err)
	return n, func(name string, moderator bool, query string) *guest {
		link, err := operator.Link(t.Context(), "r", admin.LinkRequest{Moderator: moderator})
		check(t, err)
		g := openLink(t, &chromium, withSmallVideo(n.URL()+"/?view=meeting&room=r"+query+"#key="+link.Key), name, "lobby").submitsForm()
		g.presses("#show-people", "")
		return g
	}
}

// TestMeetingViewWithLiveKit has a host in the meeting view moderate a client of a LiveKit server.
func TestMeetingViewWithLiveKit(t *testing.T) {
	t.Parallel()
	remote := livekittest.Start(t, livekittest.Options{}).Door()
	n, join := startFederatedSite(t, federatedWith(remote), bridge.Settings{WaitingRoom: true})
	mona, lara := join("Mona", true, ""), joinWithCodec(t, remote, "r", "Lara", "vp8")
	mona.opensDoor().shows("#knocking", "Lara")
	mona.run(`window.lobby.say("confidential")`)
	lara.isCutOff()
	mona.admits()
	mona.presses("#tab-people", "")
	mona.meets(lara.guest)
	lara.decodesCamera("Mona", "vp8", 1)
	lara.run(`window.client.say("hello")`)
	mona.reads(lara.guest, "hello")
	mona.run(`window.lobby.say("welcome")`)
	lara.reports(`s.chat.filter((c) => c.name === "Mona").map((c) => c.text).join() === "welcome"`)

	lara.run(`window.client.share()`)
	mona.shows(".tile.main.seen", "Screen of Lara")
	mona.savePicture("federated")
	mona.actsOn(lara.guest, "Stop the screen share")
	mona.waitFor(`!document.querySelector(".tile.main")`)
	mona.actsOn(lara.guest, "Mute")
	mona.shows("#roster li:last-child [role=img]", "muted")
	mona.reloadsPage().submitsForm().shows(".tile.seen", "Lara")
	lara.run(`window.client.mute(false)`)
	mona.meets(lara.guest)
	mona.sharesSlide()
	lara.reports(`s.participants.some((p) => p.screenFrames > 2)`)

	mona.presses("#show-people", "")
	mona.actsOn(lara.guest, "Ban")
	mona.presses("#confirm-ok", "")
	lara.reports(`!s.joined`)
	joinWithCodec(t, remote, "r", "Lara", "vp8").isCutOff()

	operator := node.Operator(n.Admin())
	await(t, "the history has Mona's reload and Lara's removal", func() bool {
		page, err := operator.SearchHistory(t.Context(), admin.HistorySearch{})
		if check(t, err); len(page.Records) == 0 {
			return false
		}
		m, err := operator.HistoryMeeting(t.Context(), page.Records[0].ID.String())
		check(t, err)
		all := m.Participants
		return len(all) == 2 && all[0].Reconnects > 0 && all[1].Name == "Lara" && all[1].End == history.EndKicked
	})
}

// TestMeetingViewDuringOutage checks the banner and the marks while a federated server is down.
func TestMeetingViewDuringOutage(t *testing.T) {
	t.Parallel()
	remote := livekittest.Start(t, livekittest.Options{})
	_, join := startFederatedSite(t, federatedWith(remote.Door()), bridge.Settings{})
	remote.Join(t, "r", "Lara", livekittest.JoinOptions{})
	mona := join("Mona", true, "&audio=0&video=0")
	mona.shows("#roster", "Lara")
	remote.Kill()
	mona.shows(".tile.away", "Connection interrupted")
	mona.shows("#roster", "Connection interrupted")
	mona.shows("#outage-banner", "cannot be reached")
	mona.savePicture("outage")
	mona.reloadsPage().submitsForm().shows("#outage-banner", "cannot be reached")
	remote.Restart()
	mona.waitFor(`!document.querySelector("#outage-banner, .tile.away")`)
}

// reports waits until an expression about the client's report s is true.
func (f lkClient) reports(expression string) {
	f.Helper()
	await(f.T, expression, func() bool { return eval[bool](f.guest, "window.client.stats().then((s) => "+expression+")") })
}

func (f lkClient) isCutOff() {
	f.Helper()
	f.reports(`s.chat.some((c) => c.text.includes("has not admitted you")) && s.participants.every((p) => !p.frames && !p.samples)`)
}

// TestBanAcrossFederation checks that a banned guest of another installation stays out under another name, and cannot
// read the later chat in that installation's history.
func TestBanAcrossFederation(t *testing.T) {
	for _, topology := range []string{"guest at the peer", "host at the peer", "shared LiveKit server"} {
		t.Run(topology, func(t *testing.T) {
			o, settings := node.Options{Config: acceptPeers}, bridge.Settings{KeepChat: 10}
			if topology == "shared LiveKit server" {
				o = federatedWith(livekittest.Start(t, livekittest.Options{}).Door())
			}
			peer, joinThere := startFederatedSite(t, o, settings)
			if topology != "shared LiveKit server" {
				o = federatedWith(peerEndpoint(peer.Ports().HTTP))
			}
			_, joinHere := startFederatedSite(t, o, settings)
			if topology == "host at the peer" {
				joinHere, joinThere = joinThere, joinHere
			}
			const quiet = "&audio=0&video=0"
			mona, ben, eve := joinHere("Mona", true, quiet), joinThere("Ben", false, quiet), joinThere("Eve", false, quiet)
			mona.shows("#roster", "Ben")
			mona.shows("#roster", "Eve")
			talk([]*guest{mona, ben, eve})
			mona.actsOn(eve, "Ban")
			mona.presses("#confirm-ok", "")
			eve.shows("#ended", "A moderator has")
			ben.waitForLeave(eve)
			mona.run(`window.lobby.say("confidential")`)
			ben.reads(mona, "confidential")

			eve.name = "Eva"
			eve.submitsForm().shows("#notice-toast", "has not admitted you")
			eve.reads(ben, "hello from Ben")
			eve.savePicture("refused")
			if chat := eval[stats](eve, "window.lobby.stats()").Chat; slices.ContainsFunc(chat, func(c struct{ Name, Text string }) bool { return c.Text == "confidential" }) {
				t.Errorf("the banned guest reads %v", chat)
			}
			mona.waitForLeave(eve)
		})
	}
}
