package replay

import (
	"context"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/dialects/transcript"
)

// hexWorld is a world whose clients encode JSON in hexadecimal.
type hexWorld struct{ *Local }

func (hexWorld) Encode(who string, msg any) ([]byte, error) {
	data, err := transcript.EncodeJSON(msg)
	return []byte(who + hex.EncodeToString(data)), err
}

func (hexWorld) Decode(who string, data []byte) (any, error) {
	text, ok := strings.CutPrefix(string(data), who)
	raw, err := hex.DecodeString(text)
	if !ok || err != nil {
		return nil, errors.New("hexadecimal of " + who)
	}
	return transcript.DecodeJSON(raw)
}

// TestCoder plays a script in another encoding. The toy server echoes binary frames.
func TestCoder(t *testing.T) {
	const head = `{"transcript":1,"dialect":"toy","title":"t","needs":[]}
{"who":"a","do":"dial","path":"/ws"}
`
	for name, c := range map[string]struct{ steps, want string }{
		"msg":         {`{"who":"a","dir":">","msg":{"x":[1]}}` + "\n" + `{"who":"a","dir":"<","msg":{"x":[{"$num":[0,5]}]}}`, ""},
		"another msg": {`{"who":"a","dir":">","msg":{"x":1}}` + "\n" + `{"who":"a","dir":"<","msg":{"x":2}}`, "$.x"},
		"binary":      {`{"who":"a","dir":">","binary":"AAE="}` + "\n" + `{"who":"a","dir":"<","binary":"AAE="}`, ""},
		"no code":     {`{"who":"a","dir":">","binary":"AAE="}` + "\n" + `{"who":"a","dir":"<","msg":{}}`, "hexadecimal of a"},
		"text":        {`{"who":"a","dir":">","text":"{\"do\":\"both\"}"}` + "\n" + `{"who":"a","dir":"<","msg":{}}`, "a binary frame"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := transcript.Read(strings.NewReader(head + c.steps))
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				w := hexWorld{Handler(newToy())}
				err := Play(context.Background(), s, w)
				if err == nil != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
					t.Errorf("%v, want %q", err, c.want)
				}
				if err := w.Close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
