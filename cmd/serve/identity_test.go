package serve

import (
	"bytes"
	"os"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/config"
)

// Each case starts with the store and the key file of a version that did not pin the key.
func TestSiteKeepsItsIdentityKey(t *testing.T) {
	for name, c := range map[string]struct{ wasCluster, isCluster bool }{
		"a single node": {}, "a cluster with an unused file": {true, true}, "a single node that becomes a cluster": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, want := free(), bytes.Repeat([]byte{7}, keySize)
			cfg.DataDir, cfg.Store = t.TempDir(), config.Store{URL: bridge.Secret(storetest.URL(t)), Key: "a key of enough characters"}
			db, err := store.Open(t.Context(), store.Config{URL: storeURL(cfg), Key: cfg.Store.Key})
			noError(t, err, os.WriteFile(identityFile(cfg), want, 0o600), db.HoldQueuesIfMoved(t.Context()))
			if c.wasCluster {
				want = db.IdentityKey()
				noError(t, db.PutNodeRooms(t.Context(), "", store.NodeRooms{ID: "id"}, nil))
			}
			noError(t, db.Close())
			expectKey := func(cluster bool) {
				t.Helper()
				var s *Server
				if cluster {
					s = newClusterWith(t, func(c *config.Config) { c.DataDir, c.Store = cfg.DataDir, cfg.Store }, "a")[0]
				} else {
					s = start(t, cfg)
				}
				noError(t, s.Close())
				if !bytes.Equal(s.key, want) || !cluster && !bytes.Equal(readLocalIdentity(cfg).Key, want) {
					t.Fatalf("cluster %v: the key or its file has changed", cluster)
				}
			}
			expectKey(c.isCluster)
			expectKey(!c.isCluster)
			cfg.DataDir = t.TempDir() // a new host
			expectKey(false)
		})
	}
}
