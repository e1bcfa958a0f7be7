//go:build long

package livekit

import (
	"os"
	"testing"

	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/testkit"
)

func TestMain(m *testing.M) {
	quiet.SDK()
	testkit.SetParallel(3)
	os.Exit(m.Run())
}
