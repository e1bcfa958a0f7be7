package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Every command that prints participants' names escapes terminal control characters.
func TestControlCharactersInNamesAreEscaped(t *testing.T) {
	const name = `Eve\u001b[2J\nMallory\tahoy\u009b31m\u202egnp.exe`
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case strings.HasSuffix(r.URL.Path, "/rooms/none"):
			w.WriteHeader(http.StatusNotFound)
			w.Write([]byte(`{"error": {"code": "not found", "message": "` + name + `"}}`))
		case strings.HasSuffix(r.URL.Path, "/rooms"):
			w.Write([]byte(`{"rooms": [{"id": "` + name + `"}]}`))
		default:
			w.Write([]byte(`{"id": "demo", "title": "` + name + `", "participants": [{"name": "` + name + `", "dialect": "spreed"}]}`))
		}
	}))
	defer node.Close()
	for _, command := range []string{"room list", "room show demo", "room show demo -o json", "room show none"} {
		_, stdout, stderr := dragoman(append(strings.Fields(command), "--url="+node.URL)...)
		text := stdout + stderr
		if !strings.Contains(text, "Eve") || strings.ContainsAny(text, "\x1b\u009b\u202e") {
			t.Errorf("%s: %q", command, text)
		}
		if !strings.Contains(command, "json") {
			for line := range strings.Lines(text) {
				if strings.HasPrefix(line, "Mallory") {
					t.Errorf("%s: a name injected a table row: %q", command, text)
				}
			}
		}
	}
	var out bytes.Buffer
	if n, err := (escapingWriter{&out}).Write([]byte("Zoë 👩‍🚀\tok\n")); n != 20 || err != nil || out.String() != "Zoë 👩‍🚀\tok\n" {
		t.Errorf("%d, %v, %q", n, err, out.String())
	}
}
