package main

import (
	"context"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

// oldCaddy matches the output of "caddy version" before 2.7, which added stream_close_delay.
var oldCaddy = regexp.MustCompile(`^v?2\.[0-6]\.`)

// forInstalledCaddy comments out stream_close_delay if this host's Caddy would reject it, as Debian's 2.6 does.
func (f setupFile) forInstalledCaddy() setupFile {
	const option = "\tstream_close_delay"
	if !strings.Contains(f.text, option) {
		return f
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "caddy", "version").Output(); err == nil && oldCaddy.Match(out) {
		f.text = strings.ReplaceAll(f.text, option, "\t# stream_close_delay")
		f.purpose += "; the installed Caddy closes all WebSockets when it reloads: upgrade to 2.7 and enable stream_close_delay"
	}
	return f
}
