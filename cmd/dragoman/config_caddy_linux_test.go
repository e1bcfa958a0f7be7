package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/config"
)

func TestCaddyfileSuitsInstalledCaddy(t *testing.T) {
	_, sample := config.Setup{Proxy: "caddy", Domain: "meet.example.org"}.ProxyFile()
	for version, enabled := range map[string]bool{"2.6.2": false, "v2.7.0 h1:x": true, "v2.10.2 h1:x": true} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "caddy"), []byte("#!/bin/sh\necho "+version+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", dir)
		f := setupFile{text: sample}.forInstalledCaddy()
		if strings.Contains(f.text, "\tstream_close_delay") != enabled || strings.Contains(f.purpose, "upgrade") == enabled {
			t.Errorf("Caddy %s: %+v", version, f)
		}
	}
}
