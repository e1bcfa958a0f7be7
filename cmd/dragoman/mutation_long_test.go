//go:build long && !race

package main

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
)

// TestMutations breaks the server in one way at a time. The replay must fail and name the fault.
func TestMutations(t *testing.T) {
	firewall, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}) // never responds
	if err != nil {
		t.Fatal(err)
	}
	defer firewall.Close()
	blocked := fmt.Sprint(firewall.LocalAddr().(*net.UDPAddr).Port)
	forEachMigration(t, false, func(t *testing.T, m migration) {
		m.run(t, exitOK, "learn", m.server)
		learned, event := fileText(t, m.file), `"`+m.event+`"`
		var subtests sync.WaitGroup // they mostly wait
		for name, c := range map[string]struct {
			mutate   mutation
			want     string
			inLesson string // the error of learn; empty if learn is not run
		}{
			"refused login":     {m.refuse, ": refused", "the server refused"},
			"dropped event":     {sending(event), m.event + "\n    missing", ""},
			"changed role":      {replacing(`("`+m.role+`":)[^,}]+`, "${1}"+m.demote), "." + m.role, ""},
			"doubled message":   {sending(event, "$0", "$0"), m.event + ": duplicate", ""},
			"added error":       {sending(event, "$0", m.failure), ": unexpected error", "unexpected error"},
			"hang-up":           {sending(event, "$0", m.hangUp), ": hang-up", ""},
			"closed connection": {sending(event, "$0", closeFrame), "close: hang-up", "hang-up"},
			"blocked media":     {replacing(`\S+ \d+ typ host`, "127.0.0.1 "+blocked+" typ host"), "ICE did not connect", "no media"},
			"wrong fingerprint": {replacing(`sha-256 [0-9A-Fa-f:]+`, "sha-256 00"+strings.Repeat(":00", 31)), "DTLS handshake", ""},
		} {
			subtests.Go(func() {
				t.Run(name, func(t *testing.T) {
					proxy := mutatingProxy(t, m.server, c.mutate)
					contains(t, m.run(t, exitFailed, "replay", proxy), c.want)
					if c.inLesson != "" {
						contains(t, m.run(t, exitFailed, "learn", proxy), "was not changed", c.inLesson)
					}
				})
			})
		}
		subtests.Wait()
		if fileText(t, m.file) != learned {
			t.Error("learn has failed, but changed the file")
		}
	})
}

// TestUnchangedServerAlwaysMatches is the control of TestMutations.
func TestUnchangedServerAlwaysMatches(t *testing.T) {
	forEachMigration(t, true, func(t *testing.T, m migration) {
		m.run(t, exitOK, "learn", m.server)
		proxy := mutatingProxy(t, m.server, func(frame string) []string { return []string{frame} })
		for range 20 {
			contains(t, m.run(t, exitOK, "replay", proxy), "matches")
		}
	})
}
