package replay

import (
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
)

// An NkMEDIA client subscribes before it publishes, and its first session causes its own state.
func TestWithoutMediaOmitsTheStateOfAListener(t *testing.T) {
	script, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"meeting","title":"t","needs":["media"]}
{"who":"Gus","do":"dial","t":1,"path":"/nkmedia/","dialect":"nkmedia"}
{"who":"Gus","dir":">","t":2,"msg":{"class":"core","subclass":"user","cmd":"login","data":{"user":"Gus"},"tid":1}}
{"who":"Gus","dir":"<","t":3,"msg":{"state":"participant","id":"Ann","name":"Ann","is":true}}
{"who":"Gus","dir":">","t":4,"msg":{"class":"media","subclass":"session","cmd":"create","data":{"type":"listen"},"tid":2}}
{"who":"Gus","dir":"<","t":5,"msg":{"state":"participant","id":"Gus","name":"Gus","is":true}}
{"who":"Gus","dir":">","t":6,"msg":{"class":"media","subclass":"session","cmd":"create","data":{"type":"publish"},"tid":3}}
{"who":"Gus","dir":"<","t":7,"msg":{"state":"participant","id":"Gus","name":"Gus","is":null}}`))
	if err != nil {
		t.Fatal(err)
	}
	if _, omitted, err := WithoutMedia(script); err != nil || !slices.Equal(omitted, []int{5, 6}) {
		t.Errorf("omitted lines %v, error %v", omitted, err)
	}
}

func TestWithoutMediaKeepsASessionThatAnotherClientSawFirst(t *testing.T) {
	const start = `{"transcript":1,"dialect":"meeting","title":"t","needs":["media"]}
{"who":"Ann","do":"dial","t":1,"path":"/","dialect":"lobby"}
{"who":"Gus","do":"dial","t":2,"path":"/nkmedia/","dialect":"nkmedia"}
{"who":"Gus","dir":">","t":3,"msg":{"class":"core","subclass":"user","cmd":"login","data":{"user":"Gus"},"tid":1}}
{"who":"Gus","dir":">","t":4,"msg":{"class":"media","subclass":"session","cmd":"create","data":{"type":"publish"},"tid":2}}
{"who":"Ann","dir":"<","t":5,"msg":{"state":"stream","id":{"$cap":"camera"},"name":"","is":true}}
{"who":"Gus","dir":"<","t":6,"msg":{"result":"ok","data":{"answer":{},"session_id":"session-${camera}"},"tid":2}}
`
	listed := func(id string) string {
		return `{"who":"Gus","dir":"<","t":7,"msg":{"state":"publisher","id":` + id + `,"name":"Gus","is":true}}` + "\n"
	}
	stopped := func(id string) string {
		return `{"who":"Gus","dir":">","t":7,"msg":{"class":"media","subclass":"session","cmd":"stop","data":{"session_id":` + id + `},"tid":3}}
{"who":"Gus","dir":"<","t":7,"msg":{"class":"core","cmd":"event","data":{"class":"media","subclass":"session","type":"destroyed","obj_id":` + id + "}}}\n"
	}
	const second = `{"who":"Gus","dir":">","t":7,"msg":{"class":"media","subclass":"session","cmd":"create","data":{"type":"publish"},"tid":4}}
{"who":"Gus","dir":"<","t":7,"msg":{"result":"ok","data":{"answer":{},"session_id":{"$cap":"second"}},"tid":4}}
`
	for name, c := range map[string]struct {
		steps   string
		omitted []int
	}{
		"listed":   {listed(`{"$cap":"publisher"}`) + stopped(`{"$ref":"publisher"}`), []int{6, 8}},
		"unlisted": {stopped(`"session-${camera}"`), []int{6}},
		"another":  {stopped(`"session-${camera}"`) + second + listed(`{"$ref":"second"}`) + stopped(`{"$ref":"second"}`), []int{6, 12}},
	} {
		script, err := transcript.Read(strings.NewReader(start + c.steps))
		if err != nil {
			t.Fatal(err)
		}
		reduced, omitted, err := WithoutMedia(script)
		if err != nil || !slices.Equal(omitted, c.omitted) {
			t.Errorf("%s: omitted lines %v, error %v", name, omitted, err)
		} else if text := transcript.Stringify(reduced.Steps); strings.Count(text, "session_of_line_7") != 3 {
			t.Errorf("%s: exactly the first response, stop and event must share a variable: %s", name, text)
		}
	}
}
