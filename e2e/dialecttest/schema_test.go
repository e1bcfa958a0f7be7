package dialecttest

import (
	"os"
	"path/filepath"
	"testing"
)

const schema = `{"$defs":{"id":{"type":"string","minLength":2,"pattern":"^[a-z]+$"}},
 "oneOf":[
  {"type":"object","properties":{"kind":{"const":"a"},"id":{"$ref":"#/$defs/id"},"n":{"type":["integer","null"],"minimum":1}},"required":["kind","id"],"additionalProperties":false},
  {"type":"object","properties":{"kind":{"const":"b"},"all":{"type":"array","minItems":1,"items":{"enum":["x","y"]}},"on":{"type":"boolean"}},"required":["kind"]}
 ]}`

func writeSchema(t *testing.T, text string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestSchemaChecksFrames(t *testing.T) {
	check := Schema(writeSchema(t, schema))
	for frame, ok := range map[string]bool{
		`{"kind":"a","id":"xy"}`:             true,
		`{"kind":"a","id":"xy","n":1}`:       true,
		`{"kind":"a","id":"xy","n":null}`:    true,
		`{"kind":"b"}`:                       true,
		`{"kind":"b","all":["x","y"],"z":1}`: true,
		`{"kind":"b","on":true}`:             true,
		`{"kind":"a"}`:                       false,
		`{"kind":"a","id":"x"}`:              false,
		`{"kind":"a","id":"XY"}`:             false,
		`{"kind":"a","id":5}`:                false,
		`{"kind":"a","id":"xy","n":0}`:       false,
		`{"kind":"a","id":"xy","n":1.5}`:     false,
		`{"kind":"a","id":"xy","z":1}`:       false,
		`{"kind":"b","all":[]}`:              false,
		`{"kind":"b","all":["z"]}`:           false,
		`{"kind":"b","on":"yes"}`:            false,
		`{"kind":"c"}`:                       false,
		`{"kind":"b"} 1`:                     false,
		`[]`:                                 false,
		`{`:                                  false,
	} {
		if err := check([]byte(frame)); (err == nil) != ok {
			t.Errorf("%s: %v", frame, err)
		}
	}
}

func TestInvalidSchema(t *testing.T) {
	for name, text := range map[string]string{
		"an unknown keyword":                  `{"maximun":5}`,
		"a nested unknown keyword":            `{"properties":{"a":{"oneOf":[{"requierd":["b"]}]}}}`,
		"a reference to a missing definition": `{"$ref":"#/$defs/none"}`,
		"a reference to another document":     `{"$ref":"file://` + filepath.ToSlash(writeSchema(t, `{}`)) + `"}`,
	} {
		if Schema(writeSchema(t, text))([]byte(`1`)) == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
