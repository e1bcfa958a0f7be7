package k3k

import (
	"testing"

	"dragoman/bridge"
)

// TestEveryCode checks that wireErrors has a valid entry for each bridge error code.
func TestEveryCode(t *testing.T) {
	for _, c := range bridge.Codes() {
		o, ok := wireErrors[c]
		if !ok || o.status < 400 || o.code == "" || o.close < 1000 {
			t.Errorf("code %v has a missing or invalid wire error: %+v", c, o)
		}
	}
	if len(wireErrors) != len(bridge.Codes()) {
		t.Errorf("bridge has %d error codes, but wireErrors has %d entries", len(bridge.Codes()), len(wireErrors))
	}
	if o := wireErrorOf(errBadPayload); o.status != 500 {
		t.Errorf("an error without a code maps to %+v, want status 500", o)
	}
}
