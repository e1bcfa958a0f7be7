package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestWarningsOfOpenedSite(t *testing.T) {
	const (
		codes = "{name: spreed, codes: [sesame]}"
		users = "{name: spreed, users: {enabled: true, secret: shared, "
	)
	warnedKey := regexp.MustCompile(`dialects\.\w+\.create|rooms\[\d\]\.password`)
	for entries, want := range map[string]string{
		codes:                                              "",
		codes + ", {name: ahoy}, {name: k3k}":              "dialects.ahoy.create dialects.k3k.create rooms[0].password",
		codes + ", {name: ahoy, create: false}":            "rooms[0].password",
		codes + ", {name: ahoy, create: true}":             "dialects.ahoy.create rooms[0].password",
		codes + ", {name: ahoy, enabled: false}":           "",
		users + "authorize_room_join: true}}, {name: asn}": "rooms[0].password",
		users + "authorize_room_join: true, public_rooms: ^fair}}, {name: asn}": "",
		users + "authorize_room_creation: true}}, {name: ahoy}":                 "dialects.ahoy.create",
		"{name: spreed}, {name: ahoy}":                                          "",
		"{name: spreed, enabled: false, codes: [sesame]}, {name: ahoy}":         "",
	} {
		code, _, warnings := dragoman("config", "check", configured(t, map[string]string{
			"data_dir": t.TempDir(), "dialects": "[" + entries + "]", "rooms": "[{name: fair}, {name: board, password: secret}]",
		}))
		if got := strings.Join(warnedKey.FindAllString(warnings, -1), " "); code != 0 || got != want {
			t.Errorf("%s: exit code %d, want 0 and warnings of %q:\n%s", entries, code, want, warnings)
		}
	}
}

func TestDoctorWarnsOfOpenedSite(t *testing.T) {
	site := healthyConfig(t)
	site["dialects"] = "[{name: spreed, codes: [sesame]}, {name: ahoy}]"
	code, out, _ := dragoman("doctor", "--config", configured(t, site))
	if code != 0 || !regexp.MustCompile(`warn +dialects.ahoy.create .*dialects.spreed.codes`).MatchString(out) || !strings.Contains(out, "cannot create rooms\n") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
