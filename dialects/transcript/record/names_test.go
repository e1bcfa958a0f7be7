package record

import (
	"strings"
	"testing"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
)

func recordNamed(dialect string, sent, received []string) string {
	r := NewTranscriber(dialect, "t")
	for _, frame := range sent {
		r.Frame(1, dialects.In, []byte(frame))
	}
	for _, frame := range received {
		r.Frame(1, dialects.Out, []byte(frame))
	}
	s := r.Script()
	r.NameVariables(s)
	return transcript.Stringify(s.Steps)
}

func TestPasswordIsNoPartOfAName(t *testing.T) {
	for password, want := range map[string]string{"sesame": `"$cap":"guest_id"`, "other": `"$cap":"ann_sesame_id"`} {
		got := recordNamed("ahoy", []string{`{"messageType":"CONFERENCE_JOIN_request","name":"Ann Sesame","password":"` + password + `"}`},
			[]string{`{"messageType":"CONFERENCE_JOIN_response","memberID":"7"}`})
		if !strings.Contains(got, want) {
			t.Errorf("want %s in %s", want, got)
		}
	}
}

// An object with a random key is not checked, even if the recorder has already captured one of its members.
func TestOmittedCaptureIsRestored(t *testing.T) {
	const id = `"id":"0123456789abcdef"`
	got := recordNamed("x", nil, []string{`{"map":{` + id + `,"z123456789abcdef":1}}`, `{` + id + `}`})
	if !strings.Contains(got, `{"map":{"$any":true}}`) || !strings.Contains(got, `{"id":{"$cap":"id1"}}`) {
		t.Errorf("got %s", got)
	}
}

func TestDerivedIDIsSentBackAsReceived(t *testing.T) {
	const id = "b3f1c9a07e5d4c2891ab"
	r := NewTranscriber("nkmedia", "t")
	r.Frame(1, dialects.Out, []byte(`{"stream":"`+id+`"}`))
	r.Frame(1, dialects.Out, []byte(`{"result":"ok","data":{"session_id":"session-`+id+`"}}`))
	r.Frame(1, dialects.In, []byte(`{"cmd":"stop","data":{"session_id":"session-`+id+`"}}`))
	if got := transcript.Stringify(r.Script().Steps); strings.Count(got, `"session_id":"session-${stream1}"`) != 2 {
		t.Errorf("the response and the request differ: %s", got)
	}
}

func TestNameThatResemblesADerivedIDIsRegenerated(t *testing.T) {
	r := NewTranscriber("nkmedia", "t")
	r.Frame(1, dialects.In, []byte(`{"cmd":"create","data":{"conf_id":"team2027@example.org"}}`))
	r.Frame(1, dialects.In, []byte(`{"cmd":"create","data":{"session_id":"cam-team2027@example.org"}}`))
	if got := transcript.Stringify(r.Script().Steps); strings.Contains(got, `"session_id":"cam-team2027`) {
		t.Errorf("concurrent replays would share the ID: %s", got)
	}
}

func TestPersonFromBeforeTheRecordingMayBeAbsent(t *testing.T) {
	const earlier, own = "b3f1c9a07e5d4c2891ab", "7c2e91d04ab8f3566e01"
	r := NewTranscriber("lobby", "t")
	r.Frame(1, dialects.Out, []byte(`{"type":"member","data":{"id":"`+own+`"}}`))
	for _, person := range []string{earlier, earlier, own} {
		r.Frame(1, dialects.Out, []byte(`{"type":"member","data":{"person":"`+person+`"}}`))
	}
	r.Frame(1, dialects.In, []byte(`{"type":"say","target":"`+earlier+`"}`))
	got := transcript.Stringify(r.Script().Steps)
	for want, count := range map[string]int{`"person":{"$maybe":{"$cap":"person1"}}`: 2, `"person":{"$ref":"id1"}`: 1, `"target":{"$ref":"person1"}`: 1} {
		if strings.Count(got, want) != count {
			t.Errorf("want %s %d times in %s", want, count, got)
		}
	}
}

func TestPersonIsRequiredOnceItIsAParticipantsID(t *testing.T) {
	const id = "b3f1c9a07e5d4c2891ab"
	r := NewTranscriber("lobby", "t")
	for _, member := range []string{`"person":"` + id, `"id":"` + id, `"person":"` + id, `"person":"`} {
		r.Frame(1, dialects.Out, []byte(`{"type":"member","data":{`+member+`"}}`))
	}
	got := transcript.Stringify(r.Script().Steps)
	for _, want := range []string{`"id":{"$cap":"person1"}`, `"person":{"$ref":"person1"}`, `"person":""`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in %s", want, got)
		}
	}
}
