package replay

import (
	"strings"
	"testing"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

func TestNewStreamIsNotOneFromBeforeAReload(t *testing.T) {
	const meeting = `{"transcript":1,"dialect":"meeting"}
{"who":"Emma","do":"dial","t":1,"dialect":"nkmedia"}
{"who":"Ivan#2","do":"dial","t":1000,"dialect":"spreed"}
{"who":"Emma","dir":"<","t":1100,"msg":{"state":"publisher","name":"Ivan","id":{"$cap":"id1"}}}
`
	const removal = `{"who":"Emma","dir":"<","t":1200,"msg":{"state":"publisher","name":"Ivan","id":{"$ref":"id1"},"gone":true}}`
	for name, c := range map[string]struct {
		more    string
		arrival time.Duration
		want    bool
	}{
		"before the reload":            {"", -time.Second, true},
		"after the reload":             {"", time.Second, false},
		"the recording has it as well": {removal, -time.Second, false},
	} {
		script, err := transcript.Read(strings.NewReader(meeting + c.more))
		if err != nil {
			t.Fatal(err)
		}
		reload := time.Now()
		run := &trial{player: player{script: script}, trialConns: map[string]*trialConn{
			"Emma":   {who: "Emma", dialled: &script.Steps[0], facts: quirks.ForMeeting("nkmedia").NewView()},
			"Ivan#2": {who: "Ivan#2", dialled: &script.Steps[1], opened: reload},
		}}
		frame := &receivedFrame{value: map[string]any{"state": "publisher", "name": "Ivan", "id": "ended"}}
		frame.At = reload.Add(c.arrival)
		if got := run.isOfOther(&script.Steps[2], frame); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestLeaveOfNewParticipantIsNotThatOfAKnownOne(t *testing.T) {
	script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"meeting"}
{"who":"Emma","do":"dial","t":1,"dialect":"lobby"}
{"who":"Emma","dir":"<","t":100,"msg":{"state":"participant","name":"Ivan","id":{"$cap":"id1"}}}
{"who":"Emma","dir":"<","t":200,"msg":{"state":"participant","name":"Ivan","id":{"$ref":"id1"},"gone":true}}`))
	if err != nil {
		t.Fatal(err)
	}
	run := &trial{player: player{script: script}, trialConns: map[string]*trialConn{"Emma": {states: map[string]*receivedFrame{"known": {}}}}}
	for subject, want := range map[string]bool{"known": true, "new": false} {
		frame := &receivedFrame{}
		frame.State = subject
		if got := run.isOfOther(&script.Steps[2], frame); got != want {
			t.Errorf("%s: got %t, want %t", subject, got, want)
		}
	}
}

func TestParticipantIsNoLabel(t *testing.T) {
	script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"meeting"}
{"who":"Emma","do":"dial","t":1,"dialect":"asn"}
{"who":"Emma","dir":"<","t":100,"msg":{"state":"participant","name":{"$notice":"notice.recording.included.label"},"id":{"$cap":"from1"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	rules := quirks.ForMeeting("asn")
	run := &trial{
		player:     player{script: script},
		trialConns: map[string]*trialConn{"Emma": {dialled: &script.Steps[0], facts: rules.NewView()}},
		meeting:    &meeting{dialects: map[string]string{"Ivan": "spreed"}, quirks: map[string]*quirks.Dialect{"Emma": rules}},
	}
	for name, want := range map[string]bool{"Ivan": true, "A reworded label": false} {
		frame := &receivedFrame{value: map[string]any{"state": "participant", "name": name, "id": "new"}}
		if got := run.isOfOther(&script.Steps[1], frame); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}

func TestRemovalReplacesOnlyALeaversLastUpdate(t *testing.T) {
	const later = `{"who":"Emma","do":"close","t":11000}`
	for name, c := range map[string]struct {
		dialect, rest   string
		sentLeave, want bool
	}{
		"a close is a leave":             {dialect: "k3k", want: true},
		"the recording has no removal":   {dialect: "k3k", rest: later},
		"a LiveKit client has left":      {dialect: "livekit", sentLeave: true, want: true},
		"a LiveKit client may come back": {dialect: "livekit"},
	} {
		script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"meeting"}
{"who":"Emma","do":"dial","t":1,"dialect":"lobby"}
{"who":"Ivan","do":"dial","t":2,"dialect":"` + c.dialect + `"}
{"who":"Ivan","do":"close","t":8999}
{"who":"Emma","dir":"<","t":9000,"msg":{"state":"participant","id":"1","name":"Ivan","is":{"away":true}}}
` + c.rest))
		if err != nil {
			t.Fatal(err)
		}
		rules, removal := quirks.ForMeeting("lobby"), map[string]any{"state": "participant", "id": "1", "name": "Ivan", "gone": true}
		emma := &trialConn{quirks: rules, facts: rules.NewView(), waiting: []*receivedFrame{{Frame: rules.Frame(removal), value: removal}}}
		run := &trial{
			player:     player{script: script},
			at:         3,
			trialConns: map[string]*trialConn{"Ivan": {view: &lkview.View{Left: c.sentLeave}}},
			meeting:    &meeting{dialects: map[string]string{"Ivan": c.dialect}},
		}
		if got := run.hasSubjectLeft(emma, &script.Steps[3]); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
