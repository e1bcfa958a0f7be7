//go:build !race || long

package e2e

import (
	"context"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/driver"
)

// captions checks that both participants learn of a hidden agent, and read each sentence once: as a caption, or in the
// chat while they want that.
func captions(m *meeting) {
	door := agenttest.DevDoor(m.node.Ports().HTTP)
	worker := agenttest.StartWorker(m, door, m.room)
	_, err := lksdk.NewAgentDispatchServiceClient(door.URL, door.Key, door.Secret).
		CreateDispatch(m.ctx, &livekit.CreateAgentDispatchRequest{Room: m.room, AgentName: m.room})
	m.must(err, "dispatch")
	agent := worker.RunJob()
	for _, p := range m.all() {
		if p.Dialect != driver.Page { // which has its own text
			m.expectNotice(p, "An agent listens to this room")
		}
	}
	m.switchCaptions(m.a, "/captions on", "Captions appear")
	m.switchCaptions(m.b, "/captions on", "Captions appear")
	agent.Transcribe("Anna", "first")
	agent.Transcribe("Ben", "second")
	for _, p := range m.all() {
		if p.Shows(driver.Said) {
			m.saw(p, captionSight(p, "Anna", "first"))
			m.saw(p, captionSight(p, "Ben", "second"))
			m.expectCount(p, captionSight(p, "Anna", "first"), 1)
			m.expectCount(p, driver.Sight{What: driver.Said, Text: "/captions on"}, 0)
		}
	}
	m.switchCaptions(m.b, "/captions off", "Captions are off")
	if m.a.Shows(driver.Said) {
		agent.Transcribe("Anna", "third")
		m.saw(m.a, captionSight(m.a, "Anna", "third"))
		m.flushEvents(m.a, m.b)
		m.expectCount(m.b, driver.Sight{What: driver.Said, Text: "Anna: third"}, 0)
	}
}

func captionSight(reader driver.Member, speaker, text string) driver.Sight {
	if reader.Shows(driver.Captioned) {
		return driver.Sight{What: driver.Captioned, Who: speaker, Text: text}
	}
	return driver.Sight{What: driver.Said, Text: speaker + ": " + text}
}

func (m *meeting) switchCaptions(p driver.Member, command, reply string) {
	if p.Shows(driver.Said) {
		m.do(command, func(ctx context.Context) error { return p.Say(ctx, "", command) })
		m.expectNotice(p, reply)
	}
}
