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
