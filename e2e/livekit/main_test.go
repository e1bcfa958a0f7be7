package livekit

import (
	"flag"
	"os"
	"testing"

	"dragoman/cluster/livekit/quiet"
)

func TestMain(m *testing.M) {
	quiet.SDK()
	_ = flag.Set("test.parallel", "3") // they mostly wait; the command line may say something else
	os.Exit(m.Run())
}
