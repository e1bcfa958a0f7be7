//go:build long

package livekittest

import (
	"os"
	"testing"

	"dragoman/cluster/livekit/quiet"
)

func TestMain(m *testing.M) {
	quiet.SDK()
	os.Exit(Main{m}.Run())
}
