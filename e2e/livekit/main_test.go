//go:build long

package livekit

import (
	"os"
	"testing"

	"dragoman/bridge/bridgetest"
	"dragoman/cluster/livekit/quiet"
)

func TestMain(m *testing.M) {
	quiet.SDK()
	bridgetest.SetParallel(3)
	os.Exit(m.Run())
}
