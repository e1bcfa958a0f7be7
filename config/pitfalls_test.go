package config

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// secretPlaces has a file for each kind of place in which a secret can stand, by its key.
var secretPlaces = map[string]string{
	"rooms[0].secrets.speaker":     "rooms:\n  - name: a\n    secrets:\n      speaker: %s\n",
	"rooms[0].password":            "rooms:\n  - name: a\n    password: %s\n",
	"media.turn.secret":            "media:\n  turn:\n    secret: %s\n",
	"traces.authorization":         "traces:\n  authorization: %s\n",
	"dialects.spreed.key":          "dialects:\n  - name: spreed\n    key: %s\n",
	"dialects.spreed.users[0].pin": "dialects:\n  - name: spreed\n    users:\n      - pin: %s\n",
	"dialects.spreed.codes":        "dialects:\n  - name: spreed\n    codes: %s\n",
	"dialects.spreed.codes[0]":     "dialects:\n  - name: spreed\n    codes:\n      - %s\n",
}

func TestSecretReadAsYAMLSyntax(t *testing.T) {
	for path, format := range secretPlaces {
		for _, value := range []string{
			"!Sommer2026", "#Sommer2026", "&Sommer2026", "*Sommer2026", "!!Sommer2026", "!Sommer 2026", "&Sommer 2026", "! Sommer",
			"@Sommer2026", "%Sommer2026", "{Sommer2026}", ">Sommer", "", "~", "null", "|", ">-",
		} {
			_, err := Load(Options{File: file(t, fmt.Sprintf(format, value)), Sections: sections()})
			if err == nil || !strings.Contains(err.Error(), "quotes") || strings.Contains(err.Error(), "Sommer") {
				t.Errorf("%s: %s: want an error that mentions quotes and not the secret, got %v", path, value, err)
			}
		}
		for _, value := range []string{"'!Sommer2026'", `"#Sommer2026"`, "Sommer#2026", "Sommer2026 # a comment", "!!str 0123", "'Sommer' #1"} {
			l, err := Load(Options{File: file(t, fmt.Sprintf(format, value)), Sections: sections()})
			if err != nil || strings.Contains(l.Warnings.Error(), "quotes") {
				t.Errorf("%s: %s: %v, warnings: %v", path, value, err, l.Warnings)
			}
		}
	}
}

func TestEmptySecrets(t *testing.T) {
	for text, want := range map[string]string{
		"rooms:\n  - name: a\n    secrets: #Sommer2026\n":       "rooms[0].secrets: ",
		"rooms:\n  - name: a\n    secrets: &Sommer2026\n":       "rooms[0].secrets: ",
		"rooms: [{name: a, secrets: {speaker: Herbst,Sommer}}]": "rooms[0].secrets.speaker: ",
		"rooms: [{name: a, secrets: {speaker:Sommer}}]":         "rooms[0].secrets.speaker: ",
		"rooms: [{name: a, password: ''}]":                      "", // as in the sample file
		"rooms: [{name: a, password_file: ''}]":                 "rooms[0].password_file: is empty",
		"rooms: [{name: a, password: x, password_file: ''}]":    "",
		"store:\n  key_file:\n":                                 "store.key_file: is empty",
		"store: {key_file: " + file(t, " \n") + "}":             "is not a valid secret file",
		"dialects: [{name: spreed, codes: ['']}]":               "dialects.spreed.codes[0]: is empty",
		"dialects: [{name: spreed, key: redacted}]":             "dialects.spreed.key: ",
	} {
		_, err := Load(Options{File: file(t, text), Sections: sections()})
		if got := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "Sommer") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestEmptySecretInVariableOrFlag(t *testing.T) {
	for _, name := range []string{"DRAGOMAN_MEDIA_TURN_SECRET", "DRAGOMAN_STORE_KEY_FILE", "DRAGOMAN_DIALECTS_SPREED_CODES"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "")
			if _, err := Load(Options{Sections: sections()}); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("got %v", err)
			}
		})
	}
	withSecrets := file(t, "dialects: [{name: spreed, key: abc, codes: [abc]}]")
	for _, arg := range []string{"--dialects-spreed-key-file=", "--dialects-spreed-codes=", "--dialects-spreed-codes=,"} {
		if _, err := Load(Options{File: withSecrets, Flags: flags(t, arg), Sections: sections()}); err == nil {
			t.Errorf("%s removed the secret without an error", arg)
		}
	}
	t.Setenv("DRAGOMAN_DIALECTS_SPREED_KEY", "")
	if l, err := Load(Options{File: withSecrets, Sections: sections()}); err != nil || len(l.Warnings) != 1 {
		t.Errorf("an empty variable over a secret in the file: %v, warnings: %v", err, l.Warnings)
	}
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"rooms:\n  - name: a\n    title: Room #1\n":                                      ":3: rooms[0].title: YAML reads",
		"rooms:\n  - name: a\n    title: Büro # 1\n":                                     "rooms[0].title: YAML reads",
		"rooms:\n  - name: a\n    title: #general\n":                                     "rooms[0].title: YAML reads",
		"rooms:\n  - name: a\n    title: !Important meeting\n":                           "rooms[0].title: YAML reads",
		"rooms:\n  - name: a\n    password: Sommer #2026\n":                              "rooms[0].password: YAML reads",
		"rooms:\r\n  - name: a\r\n    password: Sommer #2026\r\n":                        "rooms[0].password: YAML reads",
		"rooms:\n  - name: a\n    password: ${Sommer}\n":                                 "rooms[0].password: looks like a variable",
		"rooms:\n  - name: a\n    password: $ROOM_PASSWORD\n":                            "looks like a variable",
		"rooms:\n  - name: a\n    password: |\n      Sommer\n":                           "control character",
		"rooms: [{name: a, password: ''}]":                                               "rooms[0].password: is empty",
		"rooms: [{name: a, secrets: {speaker: Sommer}}]":                                 `room "a": listeners need no password`,
		"rooms: [{name: a, secrets: {moderator: Sommer}}]":                               "only moderators need a password",
		"rooms: [{name: a, secrets: {listener: Sommer}}]":                                "joining needs no password",
		"rooms: [{name: a, default_role: moderator, secrets: {moderator: Sommer}}]":      "is a moderator",
		"rooms: [{name: a, secrets: {listener: a, speaker: Sommer, moderator: Sommer}}]": "is a moderator",
		"rooms: [{name: a, password: Sommer, secrets: {listener: '', moderator: b}}]":    "",
		"rooms:\n  - name: a\n    title: Room # a comment\n    max: 3 #people\n":         "",
	} {
		l, err := Load(Options{File: file(t, text), Sections: sections()})
		if got := l.Warnings.Error(); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "Sommer") {
			t.Errorf("%s: got %q (error %v), want %q", text, got, err, want)
		}
	}
	t.Setenv("DRAGOMAN_MEDIA_TURN_SECRET", "$(TURN_SECRET)")
	if l, err := Load(Options{Sections: sections()}); err != nil || !strings.Contains(l.Warnings.Error(), "looks like a variable") {
		t.Errorf("%v, warnings: %v", err, l.Warnings)
	}
}

func TestRoomPasswordConflicts(t *testing.T) {
	for _, rest := range []string{"secrets: {speaker: b}", "secrets: {listener: b}", "secrets: {moderator: a}", "default_role: listener"} {
		_, err := Load(Options{File: file(t, "rooms: [{name: a, password: a, "+rest+"}]")})
		if err == nil || !strings.Contains(err.Error(), "rooms[0].password: ") {
			t.Errorf("%s: got %v", rest, err)
		}
	}
}

// Generated files write unset secrets as "", and have comments after values.
func TestGeneratedFilesHaveNoWarnings(t *testing.T) {
	var sample, setup bytes.Buffer
	if err := WriteSample(&sample, sections(), ""); err != nil {
		t.Fatal(err)
	}
	if err := (Setup{Domain: "meet.example.org", Proxy: "nginx"}).Write(&setup); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{sample.String(), setup.String()} {
		if l, err := Load(Options{File: file(t, text), Sections: sections()}); err != nil || len(l.Warnings) > 0 {
			t.Errorf("%v, warnings: %v", err, l.Warnings)
		}
	}
}

func TestUnknownLogPart(t *testing.T) {
	l, err := Load(Options{Sections: sections(), File: file(t, "log: {parts: [media=debug, ahoy=warn, sip=info, meida=debug]}")})
	if err != nil || len(l.Warnings) != 1 || !strings.Contains(l.Warnings.Error(), `dragoman.yaml:1: log.parts: unknown component "meida"`) {
		t.Errorf("%v, %v", l.Warnings, err)
	}
}

// roomsAsJSON returns a file as a program writes it, with separator between the rooms.
func roomsAsJSON(n int, separator string) string {
	var rooms []string
	for i := range n {
		rooms = append(rooms, fmt.Sprintf(`{"name":"room-%d","title":"Büro %[1]d","password":"secret-%[1]d"}`, i))
	}
	return `{"rooms":[` + strings.Join(rooms, ","+separator) + `]}`
}

func TestPitfallAtEndOfLongLine(t *testing.T) {
	text := strings.TrimSuffix(roomsAsJSON(100, ""), "]}") + `,{name: last, password: !Sommer 2026}]}`
	_, err := Load(Options{File: file(t, text), Sections: sections()})
	if err == nil || !strings.Contains(err.Error(), "rooms[100].password") || strings.Count(err.Error(), quoteIt) != 1 {
		t.Errorf("want one error for the last password, got %v", err)
	}
}

// BenchmarkLoadRooms shows whether the time depends on the line breaks.
func BenchmarkLoadRooms(b *testing.B) {
	for _, layout := range [][2]string{{"one line", ""}, {"many lines", "\n"}} {
		b.Run(layout[0], func(b *testing.B) {
			o := Options{File: file(b, roomsAsJSON(5000, layout[1])), Sections: sections()}
			for b.Loop() {
				if _, err := Load(o); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
