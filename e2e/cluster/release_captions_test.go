//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/driver"
)

// TestPreviousReleaseCaptions has readers on both nodes, with either node as the room's owner and as the agent's node.
func TestPreviousReleaseCaptions(t *testing.T) {
	t.Setenv("DRAGOMAN_DIALECTS_LIVEKIT_AGENTS_TRANSCRIPTION_CHAT", "true")
	for _, owner := range []string{"previous", "current"} {
		t.Run(owner+" owner", func(t *testing.T) {
			c := newTestCluster(t)
			c.nodes = []*node{{t: c, name: "previous", binary: previousRelease}}
			c.nodes[0].start()
			c.add("current")
			c.waitForCluster()
			room := c.createRoomOn(c.named(owner))
			var native, legacy []*person
			for _, n := range c.nodes {
				native = append(native, c.enterByLink(n, n, dialect(t, "livekit"), room, "LiveKit "+n.name))
				legacy = append(legacy, c.enterByLink(n, n, dialect(t, "ahoy"), room, "Ahoy "+n.name))
			}
			for i := range 4 {
				agent, speaker := agenttest.Join(t, agenttest.DevDoor(c.nodes[i%2].ports.HTTP), room, i >= 2), legacy[0].Name
				first := fmt.Sprint("sentence ", i)
				for _, text := range []string{first, "after " + first} {
					agent.Transcribe(speaker, text)
					c.waitForEvent(native, driver.Sight{What: driver.Captioned, Who: speaker, Text: text})
					c.waitForEvent(legacy, driver.Sight{What: driver.Said, Text: speaker + ": " + text})
				}
				c.expectCount(native, driver.Sight{What: driver.Captioned, Text: first}, 1)
				c.expectCount(legacy, driver.Sight{What: driver.Said, Text: speaker + ": " + first}, 1)
				agent.Leave()
			}
		})
	}
}

// TestCaptionsSurviveOwner kills the room's owner. The agent continues, and a moderator can still stop it.
func TestCaptionsSurviveOwner(t *testing.T) {
	t.Setenv("DRAGOMAN_DIALECTS_LIVEKIT_AGENTS_CAPTIONS", agenttest.Name)
	c := startThreeNodes(t)
	room := c.createRoomOn(c.nodes[0])
	ann := c.enterByLink(c.nodes[1], c.nodes[1], dialect(t, "ahoy"), room, "Ann")
	mo := c.joinFrontend(c.nodes[1], room, "Mo", true)
	worker := agenttest.StartWorker(t, agenttest.DevDoor(c.nodes[2].ports.HTTP), agenttest.Name)
	c.say(ann, "/captions on")
	agent := worker.RunJob()
	reads := func(text string) { c.waitForEvent([]*person{ann}, driver.Sight{What: driver.Said, Text: text}) }
	agent.Transcribe("Ann", "before")
	reads("Ann: before")
	c.nodes[0].signal(syscall.SIGKILL)
	c.waitForCluster()
	agent.Transcribe("Ann", "after")
	reads("Ann: after")
	c.expectCount([]*person{ann}, driver.Sight{What: driver.Said, Text: "The agent no longer listens to this room."}, 0)
	c.do("stop", func(ctx context.Context) error {
		return mo.Act(ctx, "chat", "send_message", map[string]any{"scope": "global", "content": "/captions stop"})
	})
	reads("The agent no longer listens to this room.")
}
