package main

import (
	"io"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
)

func TestLogHidesTheNamesOfInternalRooms(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out strings.Builder
		log := newLog(config.Log{Level: "info", Format: format}, &out)
		log.With("room", "spreed*hidden").Info("room ended")
		log.Info("room reborn", "room", bridge.RoomID("nkmedia*events*hidden"))
		log.Info("room ended", "room", "team")
		for text, want := range map[string]bool{"hidden": false, "spreed*": true, "nkmedia*": true, "team": true} {
			if strings.Contains(out.String(), text) != want {
				t.Errorf("%q in the log: want %t\n%s", text, want, &out)
			}
		}
	}
}

func TestJournalGetsThePriorityOfEachRecord(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var plain, marked strings.Builder
		log := newLog(config.Log{Level: "debug", Format: format}, io.MultiWriter(&plain, priorityWriter{&marked}))
		log.Debug("one")
		log.Info("level=ERROR\n<0>", "level", "ERROR")
		log.Warn("three")
		log.Error("four")
		lines := strings.SplitAfter(plain.String(), "\n")
		if want := "<7>" + lines[0] + "<6>" + lines[1] + "<4>" + lines[2] + "<3>" + lines[3]; marked.String() != want {
			t.Errorf("got\n%swant\n%s", &marked, want)
		}
	}
}
