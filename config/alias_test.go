package config

import (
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
