//go:build !race || long

package guards

import (
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/driver"
	realnode "dragoman/e2e/node"
)

func TestVotesOfFederatedParticipants(t *testing.T) {
	quietSDK()
	start := func(listed ...site) site {
		return siteAt(realnode.Start(t, realnode.Options{Config: func(c *config.Config) {
			siteConfig(listed...)(c)
			c.Dialects = append(c.Dialects, config.Dialect{Name: "k3k", Enabled: true})
		}}))
	}
	far := start()
	near := start(far)
	for direction, sites := range map[string][2]site{"import": {near, far}, "export": {far, near}} {
		t.Run(direction, func(t *testing.T) {
			t.Parallel()
			m := newMeeting(t)
			for _, at := range sites {
				room := map[string]any{"id": m.room, "secrets": map[string]string{"moderator": "sesame"}}
				m.must(realnode.Operator(at.admin).Do(m.ctx, http.MethodPost, "/api/v1/rooms", room, nil))
			}
			winnie, piet := m.open(sites[0], sites[1])
			pia, walter := m.join(sites[1], "Pia"), m.join(sites[0], "Walter")
			chair := m.startPoll(sites[0], "Lunch?")
			const choices = ` is running. 1: "yes", 2: "no". To vote, send /vote and a number in the chat, such as /vote 2.`
			const counted = `Your vote for "no" was counted.`
			m.reads(piet, `On the other server: The poll "Lunch?"`+choices+bridge.PublicVote)
			winnie.Say("/vote 1")
			m.reads(winnie, `Your vote for "yes" was counted.`)
			piet.Say("/vote 2")
			m.reads(piet, counted)
			m.must(chair.StopPoll(m.ctx, "Lunch?"))
			m.reads(piet, `On the other server: The poll "Lunch?" has ended. "yes": 1, "no": 1.`)
			if countChat(piet, "/vote 1")+countChat(winnie, "/vote 2") > 0 {
				t.Error("the poll's server has passed a vote on")
			}

			// Winnie's server has had a poll of its own, and must now pass her vote on.
			m.startPoll(sites[1], "Tea?")
			m.reads(winnie, `On the other server: The poll "Tea?"`+choices+bridge.PublicVote)
			winnie.Say("/vote 2")
			m.reads(winnie, counted)

			piet.Say("done")
			winnie.Say("done too")
			m.reads(pia, "done")
			m.reads(walter, "done too")
			if countChat(pia, "/vote 2")+countChat(walter, "/vote 2") > 0 {
				t.Error("the voter's server has shown a vote to its own participants")
			}
		})
	}
}

func (m meeting) startPoll(at site, topic string) driver.Poller {
	page, _ := driver.Lookup(driver.Page)
	addr := strings.TrimSuffix(strings.TrimPrefix(at.door.URL, "ws://"), "/livekit")
	chair := page.New(driver.Options{Addr: addr, Name: "Chair of " + topic, Secrets: map[bridge.Role]string{bridge.Moderator: "sesame"}})
	m.Cleanup(chair.Close)
	m.must(chair.Join(m.ctx, m.room, bridge.Moderator))
	m.must(chair.(driver.Poller).StartPoll(m.ctx, topic, "yes", "no"))
	return chair.(driver.Poller)
}
