package replay

import (
	"encoding/json"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

func TestPublisherStoppedFirst(t *testing.T) {
	const (
		stopped = `{"data":{"type":"destroyed","obj_id":"listener","body":{"code":"304006"}}}`
		created = `{"result":"ok","tid":1,"data":{"session_id":"listener"}}`
	)
	for name, c := range map[string]struct {
		left   string // recorded time
		frames []string
		want   bool
	}{
		"the publisher has just left":  {"8999", []string{stopped}, true},
		"no action explains the event": {"100", []string{stopped}, false},
		"the subscription exists":      {"8999", nil, false},
		"its ID is in use again":       {"8999", []string{stopped, created}, false},
	} {
		script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"meeting"}
{"who":"Emma","do":"dial","t":1,"dialect":"nkmedia"}
{"who":"Ivan","do":"dial","t":2,"dialect":"lobby"}
{"who":"Ivan","do":"close","t":` + c.left + `}
{"who":"Emma","dir":"<","t":9000,"msg":{"data":{"type":"destroyed","obj_id":"listener"}}}`))
		if err != nil {
			t.Fatal(err)
		}
		run, emma := &trial{player: player{script: script}, at: 3}, &trialConn{facts: quirks.ForMeeting("nkmedia").NewView()}
		for _, frame := range c.frames {
			var msg any
			if err := json.Unmarshal([]byte(frame), &msg); err != nil {
				t.Fatal(err)
			}
			emma.facts.Receive(msg)
		}
		if got := run.hasPublisherStoppedFirst(emma, &script.Steps[3]); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
