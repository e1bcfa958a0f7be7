package membership_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/cluster/membership"
)

func longest() membership.Node {
	return membership.Node{
		Link: strings.Repeat("l", 128), Media: strings.Repeat("m", 128), Version: strings.Repeat("v", 64),
		Proto: membership.Proto, State: membership.Draining, Load: 255,
	}
}

func TestMeta(t *testing.T) {
	for _, n := range []membership.Node{
		{}, longest(), {Link: "[::1]:7947", Version: "v1.2.3-4-gabcdef", Proto: 1, Load: 3},
	} {
		b, err := membership.AppendMeta(nil, n)
		if err != nil || len(b) > membership.MaxMeta {
			t.Fatalf("%d bytes, %v", len(b), err)
		}
		var back membership.Node
		if err := membership.ParseMeta(append(b, "of a later version"...), &back); err != nil || back != n {
			t.Errorf("have %+v, %v, want %+v", back, err, n)
		}
		for i := range b {
			if membership.ParseMeta(b[:i], &back) == nil {
				t.Errorf("truncated metadata %q was accepted", b[:i])
			}
		}
		b[0]++
		if bridge.CodeOf(membership.ParseMeta(b, &back)) != bridge.NotSupported {
			t.Error("an unknown metadata version was accepted")
		}
	}
	if _, err := membership.AppendMeta(nil, membership.Node{Link: strings.Repeat("l", 129)}); err == nil {
		t.Error("an overlong string was accepted")
	}
}

func FuzzParseMeta(f *testing.F) {
	for _, n := range []membership.Node{{}, longest()} {
		b, _ := membership.AppendMeta(nil, n)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var n, again membership.Node
		if membership.ParseMeta(b, &n) != nil {
			return
		}
		out, err := membership.AppendMeta(nil, n)
		if err != nil {
			return // parseMeta accepts longer strings than appendMeta
		}
		if err := membership.ParseMeta(out, &again); err != nil || again != n {
			t.Errorf("have %+v, %v, want %+v", again, err, n)
		}
	})
}

func TestNames(t *testing.T) {
	for id, want := range map[bridge.NodeID]string{"a-1": "a", "a-b-c": "a-b", "a": "a", "": ""} {
		if got := membership.NameOf(id); got != want {
			t.Errorf("NameOf(%q) = %q, want %q", id, got, want)
		}
	}
	if membership.Up.String() == membership.Draining.String() {
		t.Error("two states have one name")
	}
}

func TestKeys(t *testing.T) {
	line := func(n int) string { return base64.StdEncoding.EncodeToString(make([]byte, n)) }
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte("# of us\n\n"+line(32)+"\n "+line(16)+" \n"+line(24)), 0o600); err != nil {
		t.Fatal(err)
	}
	keys, err := membership.ReadKeys(path)
	if err != nil || len(keys) != 3 || len(keys[0]) != 32 || len(keys[1]) != 16 || len(keys[2]) != 24 {
		t.Fatalf("have %d keys, %v", len(keys), err)
	}
	if _, err := membership.ReadKeys(path + "x"); err == nil {
		t.Error("ReadKeys succeeded for a missing file")
	}
	for _, text := range []string{"", "# nothing\n", "no base64!", line(15), strings.Repeat(line(16)+"\n", 9)} {
		if _, err := membership.ParseKeys([]byte(text)); err == nil {
			t.Errorf("ParseKeys accepted %q", text)
		}
	}
	key := membership.Key("a secret of this test, and no more")
	text, _ := key.MarshalText()
	for _, s := range []string{fmt.Sprint(key), fmt.Sprintf("%#v", key), fmt.Sprintf("%v", []membership.Key{key}), key.LogValue().String(), string(text)} {
		if strings.Contains(s, "secret") {
			t.Errorf("the key prints as %q", s)
		}
	}
}

func FuzzParseKeys(f *testing.F) {
	f.Add([]byte("# keys\n" + base64.StdEncoding.EncodeToString(make([]byte, 32)) + "\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		keys, err := membership.ParseKeys(text)
		if (err == nil) != (len(keys) > 0) {
			t.Errorf("%d keys, %v", len(keys), err)
		}
	})
}
