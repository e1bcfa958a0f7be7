package admin

import (
	"context"
	"crypto/sha256"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
)

func TestStreamEndsWithItsKey(t *testing.T) {
	other, own := Key{Name: "ops", Hash: sha256.Sum256([]byte(full))}, sha256.Sum256([]byte(readOnlyKey))
	for name, c := range map[string]struct {
		before, after []Key
		ends          bool
	}{
		"removed":             {[]Key{other, {Hash: own}}, []Key{other}, true},
		"now read-only":       {[]Key{{Hash: own}}, []Key{{Hash: own, ReadOnly: true}}, true},
		"first key of an API": {nil, []Key{other}, true},
		"another key removed": {[]Key{other, {Hash: own}}, []Key{{Hash: own}}, false},
		"renamed":             {[]Key{{Name: "a", Hash: own}}, []Key{other, {Name: "b", Hash: own}}, false},
		"still open":          {nil, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, func(cfg *Config) { cfg.Keys, cfg.Open = c.before, true })
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			events := n.listen(ctx, "")
			events.until("ready")
			n.dialect.SetKeys(c.after)
			if !c.ends {
				if _, err := n.rooms.Join(ctx, bridge.JoinRequest{Room: "board", Create: &bridge.Spec{}, Name: "Ann"}); err != nil {
					t.Fatal(err)
				}
				events.until("room")
				return
			}
			for events.Scan() {
				t.Log(events.Text())
			}
			if err := events.Err(); err != nil {
				t.Fatalf("the stream has not ended: %v", err)
			}
		})
	}
}
