//go:build long && !race

package e2e

import (
	"testing"

	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// The tests in this file extend the default tests to every ordered pair of dialects.

// pairsFrom returns the pairs of all offsets from the given one.
func pairsFrom(offset int) (all []pair) {
	for ; offset < len(driver.Clients()); offset++ {
		all = append(all, pairs(offset)...)
	}
	return all
}

func TestScenariosMatrix(t *testing.T) {
	t.Parallel()
	playScenarios(t, pairsFrom(2), node.Start(t, node.Options{}))
}

func TestScenariosOverNodesMatrix(t *testing.T) {
	t.Parallel()
	n := node.Cluster(t, 3)
	playScenarios(t, pairsFrom(1), n[2], n[0], n[1])
}

func TestOpenTalkScenariosMatrix(t *testing.T) {
	t.Parallel()
	var all []pair
	for _, d := range driver.Clients() {
		all = append(all, pair{driver.OpenTalk(), d}, pair{d, driver.OpenTalk()})
	}
	n := node.Cluster(t, 3)
	playScenarios(t, all, n[2], n[0], n[1])
}

func TestClientQuirksMatrix(t *testing.T) {
	t.Parallel()
	playQuirks(t, append(pairs(0), pairsFrom(2)...))
}

func TestUpdateMediaMatrix(t *testing.T) {
	t.Parallel()
	playUpdateMedia(t, append(pairs(0), pairsFrom(2)...))
}

// TestRecordedRepeatedly finds differences that occur in only some replays.
func TestRecordedRepeatedly(t *testing.T) {
	t.Parallel()
	replayRecordings(t, 10)
}
