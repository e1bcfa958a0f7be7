//go:build !race || long

package guards

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
)

func TestFederatedEarlyAnswers(t *testing.T) {
	far := startSite(t)
	testEarlyAnswers(t, startSite(t, far), far)
}

// testEarlyAnswers checks the answers that precede a recording on the other server. near lists far.
func testEarlyAnswers(t *testing.T, near, far site) {
	for direction, sites := range map[string][2]site{"import": {near, far}, "export": {far, near}} {
		t.Run(direction, func(t *testing.T) {
			t.Parallel()
			m, home, other := newMeeting(t), sites[0], sites[1]
			winnie, piet := m.open(home, other)
			eve := m.join(other, "Eve")
			m.must(piet.Publish(guest.Microphone), eve.Publish(guest.Microphone))
			m.hears(winnie, "Piet")
			piet.Say("/consent nein.")
			eve.Say(bridge.ChatConsentYes)
			m.readsPart(piet, "No recording is running")

			recorder := m.join(home, "Recorder", asRecorder)
			asked := "This meeting is being recorded"
			if home == near {
				asked = omittedStart
			}
			m.readsPart(eve, asked)
			m.readsPart(piet, asked)
			eve.Say(bridge.ChatConsentYes) // an importing server has ignored the first one
			m.hears(recorder, "Eve")
			m.must(recorder.WaitQuiet(m.ctx, m.identity(recorder, "Piet"), guest.Microphone, time.Second))
			if countChat(winnie, "/consent nein.") > 0 {
				m.Error("Winnie got Piet's answer")
			}
			piet.Say(bridge.ChatConsentYes)
			m.hears(recorder, "Piet")
		})
	}
}

// Neither the hub nor Piet's own server knows of the recording.
func TestAnswersCrossHub(t *testing.T) {
	m, hub := newMeeting(t), startSite(t)
	home, other := startSite(t, hub), startSite(t, hub)
	_, piet := m.open(home, other)
	m.must(piet.Publish(guest.Microphone))
	recorder := m.join(home, "Recorder", asRecorder)
	m.reads(piet, omittedNotice)
	piet.Say("/consent ja")
	m.hears(recorder, "Piet")
	piet.Say("/consent nein")
	m.must(recorder.WaitQuiet(m.ctx, m.identity(recorder, "Piet"), guest.Microphone, time.Second))
}

func (m meeting) readsPart(c *guest.Client, part string) {
	m.Helper()
	m.until(part, func() bool {
		return slices.ContainsFunc(c.Events(), func(e guest.Told) bool { return strings.Contains(e.Text, part) })
	})
}
