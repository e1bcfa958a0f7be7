package config

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestTranscriptsHaveTwoNames(t *testing.T) {
	for _, name := range []string{"transcripts", "recording"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(EnvName(name+".taps"), "2")
			t.Setenv(EnvName(name+".buffer"), "2")
			l, err := Load(Options{File: file(t, name+": {history: 1, taps: 1, buffer: 1}"), Flags: flags(t, "--"+name+"-buffer=3", "--"+name+"-live")})
			if c := l.Transcripts; err != nil || c.History != 1 || c.Taps != 2 || c.Buffer != 3 || !c.Live {
				t.Errorf("%+v, %v", c, err)
			}
			if from := l.Origins["transcripts.taps"]; from != EnvName(name+".taps") || slices.Contains(l.Unused, from) {
				t.Errorf("set by %s; unused: %v", from, l.Unused)
			}
		})
	}
	if _, err := Load(Options{File: file(t, "transcripts: {taps: 1}\nrecording: {taps: 2}")}); err == nil || !strings.Contains(err.Error(), "set twice") {
		t.Errorf("both names in one file: %v", err)
	}
}

func TestJSONHasBothNamesAndLoads(t *testing.T) {
	l, err := Load(Options{File: file(t, "transcripts: {taps: 7}")})
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	var shown struct{ Config, Origins map[string]json.RawMessage }
	l.WriteJSON(&text)
	json.Unmarshal([]byte(text.String()), &shown)
	if shown.Origins["recording.taps"] == nil || shown.Origins["transcripts.taps"] == nil || shown.Config["recording"] == nil {
		t.Fatal(&text)
	}
	both, _ := json.Marshal(shown.Config)
	if l, err := Load(Options{File: file(t, string(both))}); err != nil || l.Transcripts.Taps != 7 {
		t.Errorf("the output as a file: %v", err)
	}
}
