package nkmedia

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"dragoman/bridge"
)

// TestEveryCode checks that wireCodes has an entry for each bridge error code, and that PROTOCOL.md 12.1 lists it.
func TestEveryCode(t *testing.T) {
	reference, err := os.ReadFile("PROTOCOL.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range bridge.Codes() {
		code, ok := wireCodes[c]
		if !ok || texts[code] == "" {
			t.Errorf("bridge code %v has no wire code with a text (got %d)", c, code)
		}
		f, told := faultOf(bridge.Errorf(c, "x"))
		if !told || f.Code != code || f.Text != strings.Replace(texts[code], "~", "x", 1) {
			t.Errorf("bridge code %v is converted to the wrong fault %v", c, f)
		}
		if line := fmt.Sprintf("%d `%s`", code, texts[code]); !strings.Contains(string(reference), line) {
			t.Errorf("PROTOCOL.md does not have %s", line)
		}
	}
	if len(wireCodes) != len(bridge.Codes()) {
		t.Errorf("bridge has %d error codes, but wireCodes has %d entries", len(bridge.Codes()), len(wireCodes))
	}
	if _, told := faultOf(errors.New("x")); told {
		t.Error("faultOf converted an error that must end the connection")
	}
	if f := refuse(syntaxError, "offer", "sdp"); f.Text != "Syntax error: offer.sdp" || f.Error() != "100044 Syntax error: offer.sdp" {
		t.Errorf("wrong fault text: %v", f)
	}
	if f := refuse(unknownCommand, "a~b"); f.Text != "Unknown command 'a~b'" {
		t.Errorf("wrong fault text: %v", f)
	}
}
