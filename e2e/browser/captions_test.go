//go:build long && !race

package browser

import (
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/e2e/agents/agenttest"
	"dragoman/e2e/node"
)

// TestCaptions lets an admitted guest start captions in a locked meeting. The host stops and restarts them.
func TestCaptions(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dialects = []config.Dialect{
			{Name: "k3k", Enabled: true},
			{Name: "livekit", Enabled: true, Settings: map[string]any{"agents": map[string]any{"captions": agenttest.Name}}},
		}
	}})
	jane := openLink(t, &chromium, n.URL(), "Jane Doe", "lobby").opensHome()
	jane.signsIn("jane", "any")
	jane.saves("#start", "")
	address := withSmallVideo(eval[string](jane.withoutDevices(), "location.href"))
	jane.submitsForm().presses("#show-people", "")
	gus := opensInGerman(t, address, "Gustav Berg").withoutDevices().submitsForm()
	jane.admits()
	gus.presses("#show-captions", "")
	gus.shows("#captions", "nicht verfügbar")
	jane.presses("#lock", "")
	jane.presses("#close-side", "")

	worker := agenttest.StartWorker(t, agenttest.DevDoor(n.Ports().HTTP), agenttest.Name)
	agent := worker.RunJob() // the page repeats its request
	jane.shows("#agent-toast", "Captions are on")
	jane.waitFor("!" + visibleWith("#captions", ""))
	gus.rejoinsAfterReload().shows("#captions", "sobald jemand spricht")
	agent.Transcribe(jane.name, strings.Repeat("Wir beginnen mit dem Haushalt für das kommende Jahr. ", 3)+"<b>Fragen?</b>")
	gus.shows("#captions p", "<b>Fragen?</b>")
	gus.shows("#captions bdi", jane.name)
	gus.checkAccessibility("captions")

	jane.presses("#agent-badge", "")
	jane.presses("#agent-toast button", "Stop captions")
	gus.shows("#captions", "Untertitel beendet")
	gus.shows("#status-toast", "Untertitel beendet")
	gus.checkUncovered("stopped", "#caption-text")
	gus.waitFor("!" + visibleWith("#agent-badge", ""))
	jane.presses("#show-captions", "")
	agent = worker.RunJob()
	agent.Transcribe(jane.name, "Can you read this?")
	agent.Transcribe(gus.name, "Yes, thank you. Let us start with the budget.")
	gus.shows("#captions p", "Yes, thank you.")
	jane.shows("#captions p", "Yes, thank you.")
	jane.checkAccessibility("captions")
	gus.rejoinsAfterReload().shows("#captions p", "Yes, thank you.")
}
