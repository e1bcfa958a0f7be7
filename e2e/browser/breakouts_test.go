//go:build long && !race

package browser

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"dragoman/bridge"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// openGroups opens breakout rooms for participants, who are given by name, in the room "meeting".
func openGroups(t *testing.T, n *node.Node, groups ...[]string) {
	t.Helper()
	operator := node.Operator(n.Admin())
	room, err := operator.Room(t.Context(), "meeting")
	check(t, err)
	open := admin.OpenBreakouts{Groups: make([]admin.GroupSpec, len(groups))}
	for _, p := range room.Participants {
		if i := slices.IndexFunc(groups, func(names []string) bool { return slices.Contains(names, p.Name) }); i >= 0 {
			var id bridge.ParticipantID
			check(t, id.UnmarshalText([]byte(p.ID)))
			open.Groups[i].Participants = append(open.Groups[i].Participants, id)
		}
	}
	_, err = operator.OpenBreakouts(t.Context(), "meeting", open)
	check(t, err)
}

// TestLobbyInBreakoutRooms splits one Chromium tab of each dialect into two groups, and recalls them.
func TestLobbyInBreakoutRooms(t *testing.T) {
	n := node.Start(t, node.Options{})
	var all []*guest
	names := append(slices.Sorted(maps.Keys(dialects)), "livekit")
	for _, dialect := range names {
		g := openForCrowd(t, &chromium, n, dialect, dialect)
		g.run(lowRateVideo)
		all = append(all, g.join())
	}
	meets := func(group, others []*guest) {
		t.Helper()
		for _, g := range group {
			for _, o := range others {
				g.waitForLeave(o)
			}
			g.until("sees and hears its room", allMediaFlows(g, group))
		}
	}
	meets(all, nil)
	openGroups(t, n, names[:3], names[3:])
	meets(all[:3], all[3:])
	meets(all[3:], all[:3])
	check(t, node.Operator(n.Admin()).CloseBreakouts(t.Context(), "meeting"))
	meets(all, nil)
}

// TestLiveKitClientsMoveTogether moves livekit-client and the Go SDK to the same group and back. Each sees the other
// leave and rejoin with the same track ids within one negotiation.
func TestLiveKitClientsMoveTogether(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	lara := openLKClient(t, serve(t), "Lara")
	luc := lara.joinWithSDKPeer(liveKitEndpoint(n.Ports().HTTP), "meeting")
	meet := func(moves int) {
		t.Helper()
		check(t, luc.Wait(timeoutContext(t), "the move", func() bool {
			return luc.Times(lkguest.Told{What: lkguest.Left, Who: "lara"}) >= moves
		}))
		lara.sees(&guest{name: "Luc"})
		before := luc.Received("lara", lkguest.Camera).Foreign
		check(t, luc.Wait(timeoutContext(t), "frames", func() bool {
			now := luc.Received("lara", lkguest.Camera).Foreign
			before = min(before, now) // a new subscription counts from 0
			return now >= before+minFrames
		}))
	}
	meet(0)
	for round := range 2 {
		openGroups(t, n, []string{"Lara", "Luc"})
		meet(2*round + 1)
		check(t, node.Operator(n.Admin()).CloseBreakouts(t.Context(), "meeting"))
		meet(2*round + 2)
	}
	lara.waitReport("has not reconnected", func(p report) error {
		if p.Reconnects+len(p.Problems) > 0 {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
}

// TestConsentOutlastsGroupWork records a host and a guest who visit a breakout room.
func TestConsentOutlastsGroupWork(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Recorder.Dir = t.TempDir()
		c.Rooms = []config.Room{{Name: "meeting", Settings: bridge.Settings{Consent: bridge.ConsentAsk}}}
	}})
	operator := node.Operator(n.Admin())
	link, err := operator.Link(t.Context(), "meeting", admin.LinkRequest{Moderator: true})
	check(t, err)
	address := n.URL() + "/?view=meeting&room=meeting&audio=0&video=0"
	mona := openLink(t, &chromium, address+"#key="+link.Key, "Mona", "lobby").submitsForm()
	mona.presses("#record", "")
	gus := openLink(t, &chromium, address, "Gus", "lobby").submitsForm()
	gus.presses("#consent button", "Include me")
	gus.shows("#status", "including you")
	both := []*guest{mona, gus}
	for _, g := range both {
		g.run(`(() => {
			const status = document.getElementById("status");
			document.getElementById("consent").showModal = () => { window.wasAsked = true; };
			new MutationObserver(() => { window.sawEnd ||= status.textContent.includes("has ended"); }).observe(status, {childList: true});
		})()`)
	}
	openGroups(t, n, []string{"Mona", "Gus"})
	for _, g := range both {
		g.shows("#group", "")
		g.waitFor(`document.getElementById("recording").hidden`)
	}
	check(t, operator.CloseBreakouts(t.Context(), "meeting"))
	for _, g := range both {
		g.shows("#recording-toast", "including you")
		if got := eval[string](g, `(window.wasAsked ? "a question" : "") + (window.sawEnd ? "the recording's end" : "")`); got != "" {
			t.Errorf("%s has seen %s", g.name, got)
		}
	}
	gus.presses("#recording-toast button", "Leave me out")
	gus.shows("#status", "without you")
	mona.presses("#record", "")
	gus.shows("#status", "The recording has ended")
}

// TestPromotionInABreakoutRoom checks that a new moderator sees the rooms that its page has not received before.
func TestPromotionInABreakoutRoom(t *testing.T) {
	s := install(t, node.Binary(t))
	jane := openLink(t, &chromium, s.url, "Jane Doe", "lobby").opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.saves("#start", "", "waits", "nobody")
	jane.withoutDevices().submitsForm().waitJoined()
	address := eval[string](jane, "location.href") + "&audio=0&video=0"
	gus := openLink(t, &chromium, address, "Gus", "lobby").submitsForm()
	mia := openLink(t, &chromium, address, "Mia", "lobby").submitsForm()
	jane.presses("#show-people", "")
	jane.shows("#roster", "Gus")
	jane.shows("#roster", "Mia")
	jane.presses("#breakouts", "")
	jane.presses("#breakout button", "Open rooms")
	mia.shows("#group", "Room")
	mia.presses("#hand", "")
	gus.shows("#group", "Room")
	gus.presses("#show-people", "")
	gus.savePicture("guest")
	jane.shows("#breakout-rooms label:has(.hand)", "Mia")
	jane.run(visibleWith("#breakout-rooms section", "Gus") + `.querySelector("button").click()`)
	gus.shows(".tile", "Jane")
	jane.actsOn(gus, "moderator")
	gus.shows("#breakout-rooms label:has(.hand)", "Mia")
	gus.savePicture("promoted")
	jane.shows("#roster li:last-child", "Moderator")
	jane.actsOn(gus, "Remove moderator role")
	gus.waitFor("!" + visibleWith("#breakout-rooms label, .banner", "Mia"))
}
