//go:build !race || long

package guards

import (
	"net/http"
	"slices"
	"strconv"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/driver"
	realnode "dragoman/e2e/node"
)

func countCaptions(c *guest.Client, speaker, text string) int {
	return c.Times(guest.Told{What: guest.Captioned, Name: speaker, Text: text})
}

func (m meeting) readsCaption(c *guest.Client, speaker, text string) {
	m.Helper()
	m.must(c.Wait(m.ctx, "the caption "+text, func() bool { return countCaptions(c, speaker, text) > 0 }))
}

// joinReader joins an Ahoy client.
func (m meeting) joinReader(at site, name string) driver.Driver {
	ahoy, _ := driver.Lookup("ahoy")
	d := ahoy.New(driver.Options{Addr: at.node.Ports().HTTP, Path: "/ahoy", Name: name})
	m.Cleanup(d.Close)
	m.must(d.Join(m.ctx, m.room, bridge.NoRole))
	return d
}

func (m meeting) expectLines(d driver.Driver, text string, want int) {
	m.Helper()
	if got, err := d.Times(m.ctx, driver.Sight{What: driver.Said, Text: text}); got != want {
		m.Errorf("the chat has %q %d times, want %d (%v)", text, got, want, err)
	}
}

// The agent is at home. Its captions reach the clients of both servers once, but not a participant whom one has refused.
func testCaptions(m meeting, home, other site, hidden bool) {
	winnie, piet := m.open(home, other)
	var legacy []driver.Driver
	for i, at := range []site{home, other} {
		if at.node != nil {
			d := m.joinReader(at, strconv.Itoa(i))
			m.must(d.Say(m.ctx, "", "/captions on"))
			m.must(d.Publish(m.ctx, bridge.Camera), d.Hears(m.ctx, "Winnie"))
			legacy = append(legacy, d)
		}
	}
	agent := agenttest.Join(m, home.door, m.room, hidden)
	transcribe := func(speaker, text string) {
		agent.Transcribe(speaker, text)
		m.readsCaption(winnie, speaker, text)
		m.readsCaption(piet, speaker, text)
		for _, d := range legacy {
			m.must(d.Saw(m.ctx, driver.Sight{What: driver.Said, Text: speaker + ": " + text}))
		}
	}
	transcribe("Winnie", "first")
	agent.Transcribe("Winnie", "private", "Piet")
	m.readsCaption(piet, "Winnie", "private")
	transcribe("Piet", "second")
	got := []int{countCaptions(winnie, "", "first"), countCaptions(piet, "", "first"), countCaptions(piet, "", "private"), countCaptions(winnie, "", "private")}
	if !slices.Equal(got, []int{1, 1, 1, 0}) {
		m.Errorf("the captions have arrived %v times", got)
	}
	for _, d := range legacy {
		m.expectLines(d, "Winnie: first", 1)
		m.expectLines(d, "Winnie: private", 0)
	}
	if home.admin == "" {
		return
	}
	m.request(home, http.MethodPost, "/lock", admin.Lock{On: true}, nil)
	eve := m.join(other, "Eve")
	m.expectExcluded(winnie, piet, eve)
	transcribe("Winnie", "locked")
	piet.Say("afterwards")
	if m.reads(eve, "afterwards"); countCaptions(eve, "", "locked") > 0 {
		m.Error("a refused participant has read a caption")
	}
}

func withTranscriptionChat(listed ...site) func(*config.Config) {
	return func(c *config.Config) {
		siteConfig(listed...)(c)
		c.Dialects[0].Settings["agents"] = map[string]any{"transcription_chat": true}
	}
}

func TestFederatedTranscriptionChat(t *testing.T) {
	testTranscriptionChat(t, siteAt(realnode.Start(t, realnode.Options{Config: withTranscriptionChat()})))
}

// With transcription_chat, legacy clients get each sentence once, and LiveKit clients get only the caption. The
// federating installation has two nodes.
func testTranscriptionChat(t *testing.T, far site) {
	quietSDK()
	nodes, m := realnode.Cluster(t, 2, withTranscriptionChat(far)), newMeeting(t)
	winnie, piet := m.open(siteAt(nodes[0]), far)
	var legacy []driver.Driver
	for i, at := range []site{siteAt(nodes[1]), far} {
		if at.node != nil {
			legacy = append(legacy, m.joinReader(at, strconv.Itoa(i)))
			m.must(legacy[i].Publish(m.ctx, bridge.Camera), legacy[i].Hears(m.ctx, "Winnie"))
		}
	}
	for i, at := range []site{far, siteAt(nodes[1])} {
		agent, text := agenttest.Join(t, at.door, m.room, false), "sentence "+strconv.Itoa(i)
		for _, line := range []string{text, "after " + text} {
			agent.Transcribe("Winnie", line)
			m.readsCaption(winnie, "Winnie", line)
			m.readsCaption(piet, "Winnie", line)
			for _, d := range legacy {
				m.must(d.Saw(m.ctx, driver.Sight{What: driver.Said, Who: agenttest.Name, Text: "Winnie: " + line}))
			}
		}
		for _, d := range legacy {
			m.expectLines(d, "Winnie: "+text, 1)
		}
		for _, c := range []*guest.Client{winnie, piet} {
			if captions, chat := countCaptions(c, "", text), countChat(c, "Winnie: "+text); captions != 1 || chat != 0 {
				t.Errorf("%s has %q as %d captions and %d chat messages", c.Identity(), text, captions, chat)
			}
		}
	}
}

// A caption follows its speaker's audio through a server in transit.
func TestCaptionsInTransit(t *testing.T) {
	a, b, m := startSite(t), startSite(t), newMeeting(t)
	hub := siteAt(realnode.Start(t, realnode.Options{Config: func(c *config.Config) {
		siteConfig(a, b)(c)
		c.LiveKit[0].Transit, c.LiveKit[1].Transit = true, true
	}}))
	hanna := m.join(hub, "Hanna")
	winnie, piet := m.open(a, b)
	m.hears(hanna, "Winnie")
	agent := agenttest.Join(t, a.door, m.room, true)
	for _, text := range []string{"first", "second"} {
		agent.Transcribe("Winnie", text)
		for _, c := range []*guest.Client{winnie, hanna, piet} {
			if m.readsCaption(c, "Winnie", text); countCaptions(c, "", "first") != 1 {
				t.Errorf("%s has a caption twice", c.Identity())
			}
		}
	}
}
