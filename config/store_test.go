package config

import (
	"errors"
	"strings"
	"testing"
)

func TestFileWithoutKeys(t *testing.T) {
	for _, text := range []string{
		"", " \r\n\t\n", "\u00a0\n", "# data_dir: /data\n", "---\n", "%YAML 1.1\n---\n# nothing\n...\n", "{}", "{ }\n", "null", "~\n",
		"\ufeff", "\ufeff# nothing\r\n", "\xff\xfe", "\xff\xfe#\x00\n\x00", strings.Repeat("\x00", 4096),
	} {
		for _, dev := range []bool{false, true} {
			name := file(t, text)
			_, err := Load(Options{File: name, Dev: &dev, Sections: sections()})
			if _, ok := errors.AsType[Problems](err); !ok || !strings.HasPrefix(err.Error(), name+": the file has no keys") {
				t.Errorf("%.20q: %v", text, err)
			}
		}
	}
}

func TestRequireStore(t *testing.T) {
	for text, want := range map[string]string{
		"log: {level: info}":        "refused",
		"data_dir: ''":              "refused",
		"store: {temporary: false}": "refused",
		"store: {temporary: true}":  "",
		"data_dir: /data":           "",
		"store: {url: 'postgres://db/dragoman', key: a key of enough bytes}": "",
		"data_dir: /data\nstore: {temporary: true}":                          "store.temporary",
	} {
		l, err := Load(Options{File: file(t, text), Sections: sections()})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if l.RequireStore() != nil {
			got = "refused"
		}
		for _, w := range l.Warnings {
			got += w.Path
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
