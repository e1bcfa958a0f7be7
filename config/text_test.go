package config

import (
	"strings"
	"testing"
	"unicode/utf16"
)

// Files saved by common editors either load as they appear, or fail with the line number and a fix.
func TestFileEncodingsAndIndentation(t *testing.T) {
	const plain = "log:\n  level: debug\nhttp:\n  listen: ':1'\nrooms:\n  - name: Bücher\n"
	utf16le := "\xff\xfe"
	for _, u := range utf16.Encode([]rune(plain)) {
		utf16le += string([]byte{byte(u), byte(u >> 8)})
	}
	for name, text := range map[string]string{
		"as it is": plain, "byte-order mark": "\ufeff" + plain, "UTF-16": utf16le, "from Windows": strings.ReplaceAll(plain, "\n", "\r\n"),
		"trailing blanks": strings.ReplaceAll(plain, "\n", " \t\n"), "no-break spaces": strings.ReplaceAll(plain, " ", "\u00a0"),
		"a choice in capitals": strings.Replace(plain, "debug", "DEBUG", 1),
	} {
		l, err := Load(Options{File: file(t, text), Sections: sections()})
		if err != nil || l.Log.Level != "debug" || l.HTTP.Listen != ":1" || len(l.Rooms) != 1 || l.Rooms[0].Name != "Bücher" {
			t.Errorf("%s: %v %q %q %v", name, err, l.Log.Level, l.HTTP.Listen, l.Rooms)
		}
	}
	for name, c := range map[string]struct{ text, want string }{
		"Latin-1":              {"log:\n  level: info\nrooms:\n  - name: B\xfccher", "dragoman.yaml:4: is not UTF-8: save it as UTF-8"},
		"a tab":                {"log:\n  level: info\nhttp:\n\tlisten: ':1'", "dragoman.yaml:4: is indented with a tab: indent with spaces"},
		"too far to the right": {"http:\n  listen: ':1'\n   public_url: https://a.example\nlobby: {}", "dragoman.yaml:3: is indented incorrectly"},
		"too far to the left":  {"http:\n   listen: ':1'\n  public_url: https://a.example\nlobby: {}", "dragoman.yaml:3: is indented incorrectly"},
		"a dash too far":       {"rooms:\n  - name: a\n - name: b\n", "dragoman.yaml:3: is indented incorrectly"},
	} {
		_, err := Load(Options{File: file(t, c.text), Sections: sections()})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

func TestAllErrorsAreReportedTogether(t *testing.T) {
	t.Setenv("DRAGOMAN_LIMITS_ROOMS", "many")
	_, err := Load(Options{File: file(t, "htp: {}\nlog: {level: loud}\ndrain: {timeout: 10}\nhttp:\n  listen: here"), Sections: sections()})
	if err == nil {
		t.Fatal("Load returned no error")
	}
	for _, want := range []string{`unknown key "htp"`, `"loud" is not one of`, `"10" is not a duration`, `"here" is not an address`, `"many" is not a whole number`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("no %s in:\n%v", want, err)
		}
	}
}

func TestAMisspeltVariableHasItsNearestName(t *testing.T) {
	t.Setenv("DRAGOMAN_HTTP_PUBLICURL", "https://a.example")
	l, err := Load(Options{Sections: sections()})
	if err != nil || len(l.Unused) != 1 || l.Suggest(l.Unused[0]) != "DRAGOMAN_HTTP_PUBLIC_URL" {
		t.Errorf("%v, %q", err, l.Unused)
	}
}
