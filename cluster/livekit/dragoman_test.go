package livekit_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// recipes are the tests that hold for any server which speaks LiveKit's protocol. The others kill
// or configure their server, or need what only LiveKit does: it passes on the names and codecs of
// tracks (Tracks, TracksChange), and stops the lowest layer, too (Views, MediaThrough).
const recipes = `Refused Webhooks Peer Close ChatWithoutPuppets ModeratedWhereAllAreModerators ReachNamesTheVersion
ModeratedHere ModeratedThere Move People Profile Forged Transit MaxPuppets Export WaitingRoom Reach
Chat PrivateChat Mutes Hostile Wired WiredThrough`

// private is what a client is told of a message to it alone: only our dialect marks it.
func private() lkguest.What {
	if os.Getenv(livekittest.ServerEnv) != "" {
		return lkguest.Whispered
	}
	return lkguest.Said
}

// TestAgainstDragoman plays the recipes once more, with our own dialect in the place of the LiveKit server.
func TestAgainstDragoman(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Cluster.Name = "peer"
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{
			"keys": []any{map[string]any{"key": livekittest.Key, "secret": livekittest.Secret}},
		}}}
	}})
	names := strings.Fields(recipes)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^Test("+strings.Join(names, "|")+")$")
	cmd.Env = append(os.Environ(), livekittest.ServerEnv+"="+n.Ports().HTTP+"/livekit")
	out, err := cmd.CombinedOutput()
	if passed := strings.Count(string(out), "\n--- PASS"); err != nil || passed != len(names) {
		t.Errorf("%d of %d have passed: %v\n%s", passed, len(names), err, out)
	}
}
