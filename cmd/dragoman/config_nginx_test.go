//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestSetupFitsTheInstalledNginx(t *testing.T) {
	const (
		start  = "echo '# configuration file /n.conf:\n"
		module = "load_module modules/ngx_stream_module.so;\n"
		site   = "http { server { listen 443 ssl; } }\n"
		shared = "stream { server { listen 443; proxy_pass $dragoman_route; } }\n"
	)
	for _, c := range []struct{ script, flag, obstacle string }{
		{script: start + module + "'"},
		{script: start + "'; echo configure arguments: --with-stream >&2"},
		{script: start + module + shared + "'"},
		{script: start + module + site + "'", flag: "--share-port"},
		{script: start + module + site + "'", obstacle: "/n.conf:2"},
		{script: start + module + shared + site + "'", obstacle: "port: /n.conf:3"},
		{script: start + "'; echo --with-stream=dynamic >&2", obstacle: "libnginx-mod-stream"},
		{script: "echo 'nginx: [emerg] no permission' >&2; exit 1", obstacle: "no permission"},
	} {
		dir := t.TempDir()
		os.WriteFile(filepath.Join(dir, "nginx"), []byte("#!/bin/sh\n"+c.script), 0o700)
		t.Setenv("PATH", dir)
		file := filepath.Join(dir, "dragoman.yaml")
		text := want(t, exitOK, append([]string{"config", "init", file, "--domain=meet.example.org", "--proxy=nginx"}, strings.Fields(c.flag)...)...)
		written, _ := os.ReadFile(file)
		recommended := regexp.MustCompile(`.*\(recommended\)`).FindString(text)
		shares := c.obstacle == ""
		if !strings.Contains(text, c.obstacle) || strings.Contains(recommended, "nginx.conf") == shares || strings.Contains(string(written), "media_port") != shares {
			t.Errorf("%+v:\n%s\n%s", c, text, written)
		}
	}
}
