//go:build long && !race

package cluster_test

import (
	"strconv"
	"testing"

	"dragoman/bridge/bridgetest"
)

func TestMoreSeeds(t *testing.T) {
	t.Setenv("DRAGOMAN_SEEDS", strconv.Itoa(bridgetest.Seeds(40)))
	t.Run("commands", TestRandomCommands)
	t.Run("breaks", TestRandomBreaks)
	t.Run("moves", TestRandomMoves)
	t.Run("timeouts", TestDatabaseTimeoutsDuringABurst)
}
