package admin

import (
	"testing"

	"dragoman/bridge"
)

func TestNameThatADialectHidesIsNotMasked(t *testing.T) {
	if hasSecretName(bridge.Info{ID: "engineering", Public: true, Attrs: map[string]string{bridge.AttrSecretName: "1"}}) {
		t.Error("a read-only key cannot read the room's name")
	}
}
