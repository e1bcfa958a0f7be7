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
		listen  = `>{"cmd":"create","tid":1,"data":{"type":"listen","publisher_id":"camera"}}`
		removed = `{"data":{"type":"stopped_member","body":{"session_id":"camera"}}}`
	)
	for name, c := range map[string]struct {
		left      string // the recorded time at which Ivan leaves
		publisher string
		frames    []string // ">" marks a request
		want      bool
	}{
		"the publisher has just left":  {"8999", "Ivan", []string{stopped, removed}, true},
		"the publisher has acted":      {"8999", "Ivan", []string{stopped}, true},
		"the publisher was removed":    {"8999", "Olivia", []string{stopped, removed}, true},
		"a bystander has acted":        {"8999", "Olivia", []string{stopped}, false},
		"no action explains the event": {"100", "Ivan", []string{stopped, removed}, false},
		"the subscription exists":      {"8999", "Ivan", nil, false},
		"its ID is in use again":       {"8999", "Ivan", []string{stopped, listen, created}, false},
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
		started := `{"data":{"type":"started_member","body":{"session_id":"camera","role":"publisher","user_id":"` + c.publisher + `"}}}`
		for _, frame := range append([]string{started, listen, created}, c.frames...) {
			frame, isRequest := strings.CutPrefix(frame, ">")
			var msg any
			if err := json.Unmarshal([]byte(frame), &msg); err != nil {
				t.Fatal(err)
			}
			if isRequest {
				emma.facts.Send(msg)
			} else {
				emma.facts.Receive(msg)
			}
		}
		if got := run.hasPublisherStoppedFirst(emma, &script.Steps[3]); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
