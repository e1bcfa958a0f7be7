//go:build clients

package clients

import (
	"slices"
	"strings"
	"time"

	"dragoman/e2e/agents/agenttest"
)

// readCaptions lets each page request the caption agent, and read a sentence of every page in its chat.
func (s *site) readCaptions(step string) {
	worker := agenttest.StartWorker(s, agenttest.DevDoor(s.nodes[0].addr()), agenttest.Name)
	allRead := func(text string) {
		for _, p := range s.pages {
			if !poll(func() bool {
				v, _ := eval[view](p, "probe.observe(true)") // an error is retried
				return slices.ContainsFunc(v.Chat, func(line string) bool { return strings.Contains(line, text) })
			}) {
				s.savePages("failed")
				s.Fatalf("%s: %s (%s) does not show %q; screenshots and logs are in %s", step, p.name, p.label, text, s.outputDir())
			}
		}
	}
	allSay := func(command, reply string) {
		for _, p := range s.pages {
			p.call("say", command)
		}
		allRead(reply)
	}
	allSay("/captions on", "Captions appear in your chat")
	agent := worker.RunJob()
	defer agent.Leave()
	allRead("Captions are on")
	for _, p := range s.pages {
		agent.Transcribe(p.name, "Good morning.")
		allRead(p.name + ": Good morning.")
	}
	s.savePages(step)
	allSay("/captions off", "Captions are off for you")
	s.check(step, time.Now(), s.pages)
}
