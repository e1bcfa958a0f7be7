package quirks

import (
	"encoding/json"
	"strings"
	"testing"
)

// Of accepts any name, so a tap would record the secrets of a listed dialect that it lacks.
func TestEachNameIsDescribed(t *testing.T) {
	for _, name := range append(Names(), Lobby) {
		if d := Of(name); len(d.members) == 0 || d.meeting.reduce == nil {
			t.Errorf("%s has no classes of fields, or no meetingRules", name)
		}
	}
}

func TestMember(t *testing.T) {
	for _, c := range []struct {
		dialect, path string
		want          Sort
	}{
		{"ahoy", "password", Secret},
		{"ahoy", "moderatorPassword", Secret},
		{"ahoy", "member name", Chosen},
		{"ahoy", "memberID", Given},
		{"ahoy", "ip", Passing},
		{"ahoy", "reason", Plain},
		{"nkmedia", "data pass", Secret},
		{"nkmedia", "data session_id", Chosen},
		{"nkmedia", "data conf_id", Chosen},
		{"asn", "auth authdata", Secret},
		{"asn", "argument u8sToken", Secret},
		{"asn", "party u8sPartyID", Given},
		{"ahoy", "attendanceKey", Secret},
		{"k3k", "resumption", Secret},
		{"k3k", "attendance_key", Secret},
		{"k3k", "ticket", Secret},
		{"k3k", "streaming_targets streaming_key", Secret},
		{"k3k", "streaming_endpoint", Secret},
		{"k3k", "payload id", Given},
		{"k3k", "display_name", Chosen},
		{"k3k", "payload content", Plain},
		{"spreed", "Data Sid", Secret},
		{"spreed", "Credentials PIN", Secret},
		{"spreed", "Data Id", Given},
		{"spreed", "Hello Id", Chosen},
		{"another", "Authorization", Secret},
		{"another", "x-api-key", Secret},
		{"another", "client_secret", Secret},
		{"another", "X-UCSessionID", Secret},
		{"another", "author", Plain},
		{"another", "", Plain},
	} {
		if got := Of(c.dialect).Member(strings.Fields(c.path)...); got != c.want {
			t.Errorf("%s: %s is of sort %d, want %d", c.dialect, c.path, got, c.want)
		}
	}
}

func value(t *testing.T, text string) any {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return v
}

// A result and an error for the same call have the same kind, so they are compared with each other.
func TestFrame(t *testing.T) {
	for _, c := range []struct{ dialect, a, b string }{
		{"asn", `{"result":{"invokeID":3}}`, `{"error":{"invokedID":3}}`},
		{"asn", `{"result":{"invokeID":3}}`, `{"reject":{"invokedID":{"invokedID":3}}}`},
		{"nkmedia", `{"result":"ok","tid":7}`, `{"result":"error","tid":7}`},
		{"spreed", `{"Iid":"1","Data":{"Type":"Welcome"}}`, `{"Iid":"1","Data":{"Type":"Error"}}`},
		{"ahoy", `{"messageType":"X_response","transactionID":"1","status":200}`, `{"messageType":"X_response","transactionID":"1","status":403}`},
		{"k3k", `{"namespace":"chat","payload":{"message":"a","x":1}}`, `{"namespace":"chat","payload":{"message":"a"}}`},
		{"another", `{"type":"a","x":1}`, `{"type":"a"}`},
	} {
		a, b := Of(c.dialect).Frame(value(t, c.a)), Of(c.dialect).Frame(value(t, c.b))
		if a.Kind == "" || a.Kind != b.Kind || a.Name == "" {
			t.Errorf("%s: %+v and %+v", c.dialect, a, b)
		}
	}
	for _, d := range append(Names(), "another") {
		for _, text := range []string{`{}`, `[]`, `7`, `null`, `{"Data":1,"payload":[],"invoke":"x","cmd":{}}`} {
			Of(d).Frame(value(t, text)) // must not panic on malformed messages
		}
	}
}

func TestRefuses(t *testing.T) {
	for text, want := range map[string]bool{
		`{"status":403}`: true, `{"status":200}`: false, `{"result":"error"}`: true, `{"payload":{"message":"error"}}`: true,
		`{"Data":{"Type":"Error"}}`: true, `{"error":{}}`: true, `{"code":"x"}`: false, `7`: false,
	} {
		if got := Refuses(value(t, text)); got != want {
			t.Errorf("%s: %t", text, got)
		}
	}
}
