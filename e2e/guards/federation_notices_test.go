//go:build !race || long

package guards

import (
	"net/http"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/config"
	realnode "dragoman/e2e/node"
)

func startGermanSite(t *testing.T, listed ...site) site {
	quietSDK()
	return siteAt(realnode.Start(t, realnode.Options{Config: func(c *config.Config) {
		siteConfig(listed...)(c)
		c.Languages = []string{"de", "en"}
	}}))
}

func findGerman() *catalog.Language { return (*catalog.Catalog)(nil).Find("de") }

// A notice from the other site has the language of the reader's site.
func TestLanguageOfFederatedNotices(t *testing.T) {
	for _, connects := range []string{"German", "English"} {
		t.Run(connects+" site connects", func(t *testing.T) {
			t.Parallel()
			var german, english site
			if connects == "German" {
				english = startSite(t)
				german = startGermanSite(t, english)
			} else {
				german = startGermanSite(t)
				english = startSite(t, german)
			}
			newMeeting(t).voteRemotely(english, german, findGerman())
			newMeeting(t).voteRemotely(german, english, catalog.English())
		})
	}
}

// voteRemotely runs a poll on one site. A voter on the other site must get its notices in a language. The voter's site has
// had a poll of its own, so it passes the vote on only if it understands the notice.
func (m meeting) voteRemotely(polling, voting site, l *catalog.Language) {
	for _, at := range []site{polling, voting} {
		room := map[string]any{"id": m.room, "secrets": map[string]string{"moderator": "sesame"}}
		m.must(realnode.Operator(at.admin).Do(m.ctx, http.MethodPost, "/api/v1/rooms", room, nil))
	}
	local, voter := m.open(polling, voting)
	m.must(m.startPoll(voting, "Tea?").StopPoll(m.ctx, "Tea?"))
	chair := m.startPoll(polling, "Lunch?")
	poll := bridge.Poll{Topic: "Lunch?", Choices: []string{"yes", "no"}}
	m.reads(voter, l.Format(bridge.JoinNotices(bridge.Sentences, poll.Notice(), bridge.NewNotice(bridge.NoticePublicVote)).AsRemote()))
	local.Say("/vote 3") // invalid, so that the result does not depend on its timing
	voter.Say("/vote 2")
	m.reads(voter, l.Text(bridge.NoticeVoteCounted, "choices", bridge.Quote("no")))
	m.must(chair.StopPoll(m.ctx, "Lunch?"))
	poll.Over, poll.Counts = true, []int{0, 1}
	m.reads(voter, l.Format(poll.Notice().AsRemote()))
	if countChat(voter, "/vote 3")+countChat(local, "/vote 2") > 0 {
		m.Error("the poll's server has passed a vote on")
	}
}
