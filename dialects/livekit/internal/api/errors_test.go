package api

import (
	"errors"
	"net/http"
	"testing"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
)

// TestEveryCode checks that each error code maps to an error status and reason.
func TestEveryCode(t *testing.T) {
	for _, c := range bridge.Codes() {
		if statuses[c] < http.StatusBadRequest {
			t.Errorf("%v has the status %d", c, statuses[c])
		}
		if err := TwirpError(bridge.Errorf(c, "why")); err == nil || ReasonOf(bridge.Errorf(c, "why")) == livekit.RequestResponse_OK {
			t.Errorf("%v maps to success", c)
		}
	}
	if len(statuses) != len(bridge.Codes()) {
		t.Errorf("the table has %d codes, want %d", len(statuses), len(bridge.Codes()))
	}
	if e, ok := TwirpError(errors.New("the secret cause")).(twirp.Error); !ok || e.Code() != twirp.Internal || e.Msg() != "internal" { //nolint:errorlint // TwirpError does not wrap its result
		t.Errorf("an error without a code maps to %v, want internal", e)
	}
}
