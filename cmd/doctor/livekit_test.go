package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
)

func TestFederationMediaPath(t *testing.T) {
	for want, reached := range map[string]livekit.Reached{
		"ok media reaches main over UDP":          {Path: bridge.PathUDP},
		"warn media reaches main over ICE-TCP":    {Path: bridge.PathTCP},
		"fail signalling with main works":         {JoinError: errors.New("timeout"), NoMedia: true},
		"warn the media path to main is untested": {JoinError: errors.New("not found")},
	} {
		if got := fmt.Sprint(describeMediaPath("livekit[0]", "main", reached)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
