package rose

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
)

// adapted is a type as gen -vendor writes it.
type adapted struct {
	Token *string
	Role  ConferenceRole
	SDP   string
}

func (*adapted) typeName() string { return "Adapted" }

func (v *adapted) walk(w walker) {
	text := func(w walker, f field, v *string) { w.text(f, v) }
	required(w, field{name: "sToken", ids: "\f"}, &v.Token, text)
	renumbered(w, field{name: "eRole", ids: "\n"}, &v.Role, map[int64]int64{0: 10, 1: 0})
	omissible(w, field{name: "sText", ids: "\x9f", high: 40, own: "u8sSDP"}, &v.SDP, text)
}

func TestVendorEncoding(t *testing.T) {
	for _, c := range []struct {
		value     adapted
		json, ber string
	}{
		{adapted{}, `{"_type":"Adapted","sToken":"","eRole":10,"sText":""}`, "30080c000a010a9f2800"},
		{adapted{new("t"), RoleModerator, "v"}, `{"_type":"Adapted","sToken":"t","eRole":0,"sText":"v"}`, "300a0c01740a01009f280176"},
	} {
		if json, ber := string(JSON.Marshal(&c.value)), hex.EncodeToString(BER.Marshal(&c.value)); json != c.json || ber != c.ber {
			t.Errorf("got %s and %s, want %s and %s", json, ber, c.json, c.ber)
		}
		for _, e := range []Encoding{JSON, BER} {
			var got adapted
			if err := e.Unmarshal(e.Marshal(&c.value), &got); err != nil || !reflect.DeepEqual(got, c.value) {
				t.Errorf("%v: got %+v, %v, want %+v", e, got, err, c.value)
			}
		}
	}
	var got adapted
	if err := BER.Unmarshal([]byte("\x30\x09\x0c\x00\x0a\x01\x01\x9f\x29\x01x"), &got); err != nil || got.SDP != "" || Check(&got) == nil {
		t.Errorf("an unknown role and the tag [41]: got %+v, %v; want no text, and an error from Check", got, err)
	}
	if err := Check(&adapted{SDP: strings.Repeat("x", MaxText+1)}); err != nil {
		t.Errorf("a renamed SDP has lost its limit: %v", err)
	}
}
