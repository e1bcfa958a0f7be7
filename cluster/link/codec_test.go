package link_test

import (
	"bytes"
	"encoding"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Every command and event of package bridge has a wire type, except the events of a session's own peer
// connections.
func TestTableIsComplete(t *testing.T) {
	has := map[string]bool{}
	for _, v := range link.Table() {
		has[reflect.TypeOf(v).String()] = true
	}
	declared := 0
	for name, method := range methods(t) {
		if method == "key" && strings.HasPrefix(name, "Peer") {
			if has["bridge."+name] {
				t.Errorf("%s must not be in wireTypes", name)
			}
			continue
		}
		declared++
		if !has["bridge."+name] {
			t.Errorf("%s is missing from wireTypes", name)
		}
	}
	if declared < 60 {
		t.Errorf("only %d commands and events were found", declared)
	}
}

// methods returns the types of package bridge that have an apply or key method.
func methods(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	pkgs, err := parser.ParseDir(token.NewFileSet(), "../../bridge", func(f fs.FileInfo) bool { //nolint:staticcheck // only names are needed
		return !strings.HasSuffix(f.Name(), "_test.go")
	}, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range pkgs["bridge"].Files {
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || fn.Recv == nil || fn.Name.Name != "apply" && fn.Name.Name != "key" {
				continue
			}
			if id, ok := fn.Recv.List[0].Type.(*ast.Ident); ok {
				found[id.Name] = fn.Name.Name
			}
		}
	}
	return found
}

// fill sets every encodable part of v to a random non-zero value.
func fill(r *rand.Rand, v reflect.Value, depth int) {
	if u, ok := v.Addr().Interface().(encoding.BinaryUnmarshaler); ok {
		fillBinary(r, v, u)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			kind := v.Field(i).Kind()
			if v.Type().Field(i).IsExported() && kind != reflect.Chan && kind != reflect.Interface {
				fill(r, v.Field(i), depth+1)
			}
		}
	case reflect.Slice:
		n := 1 + r.IntN(2)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fill(r, v.Index(i), depth+1)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 1 + r.IntN(3) {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(r, key, depth+1)
			fill(r, value, depth+1)
			v.SetMapIndex(key, value)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(r, v.Elem(), depth+1)
	case reflect.String:
		v.SetString(fmt.Sprint("text ", r.IntN(1000)))
	case reflect.Float64:
		v.SetFloat(1 + r.Float64())
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(int64(1 + r.IntN(1<<40)))
	case reflect.Uint8:
		v.SetUint(uint64(1 + r.IntN(200)))
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(1 + r.IntN(1<<15)))
	default:
		panic("cannot fill type " + v.Type().String()) //nolint:forbidigo // a test that must be extended
	}
}

func fillBinary(r *rand.Rand, v reflect.Value, u encoding.BinaryUnmarshaler) {
	switch u := u.(type) {
	case *time.Time:
		*u = time.Unix(int64(r.IntN(1<<32)), int64(r.IntN(1e9))).UTC()
	case *bridge.Notice:
		*u = bridge.Quote(fmt.Sprint("text ", r.IntN(1000)))
	case *netip.Addr:
		*u = netip.AddrFrom4([4]byte{10, 0, 0, byte(r.IntN(256))})
	case *netip.AddrPort:
		v.Set(reflect.ValueOf(netip.MustParseAddrPort("192.0.2.1:5004")))
	case *netip.Prefix:
		*u = netip.MustParsePrefix("10.0.0.0/24")
	default:
		raw := make([]byte, 16)
		for i := range raw {
			raw[i] = byte(r.Uint32())
		}
		if err := u.UnmarshalBinary(raw); err != nil {
			panic("cannot fill type " + v.Type().String()) //nolint:forbidigo // a test that must be extended
		}
	}
}

// Every type survives a round trip, empty or filled. Truncated messages and trailing bytes are rejected.
func TestRoundTrip(t *testing.T) {
	c, r := link.NewCodec(), rand.New(rand.NewPCG(1, 2))
	for _, empty := range link.Table() {
		full := reflect.New(reflect.TypeOf(empty)).Elem()
		fill(r, full, 0)
		for _, body := range []any{empty, full.Interface()} {
			want := &link.Envelope{Seat: 7, Number: 1 << 40, To: []uint32{1, 300, 70_000}, Version: 9, Body: body}
			b, err := c.Encode(want)
			if err != nil {
				t.Fatalf("%T: %v", body, err)
			}
			if have, err := c.Decode(b); err != nil || !reflect.DeepEqual(have, want) {
				t.Errorf("%T: have %+v, %v\nwant %+v", body, have, err, want)
			}
			for i := range len(b) - 1 {
				if _, err := c.Decode(b[:i]); err == nil {
					t.Errorf("%T was decoded although truncated to %d of %d bytes", body, i, len(b))
				}
			}
			if _, err := c.Decode(append(slices.Clone(b), 1)); err == nil {
				t.Errorf("%T was decoded despite trailing bytes", body)
			}
		}
	}
}

// An error's code and message are transmitted, but not its cause.
func TestErrors(t *testing.T) {
	c := link.NewCodec()
	for _, code := range bridge.Codes() {
		b, err := c.Encode(&link.Envelope{Err: &bridge.Error{Code: code, Msg: "message for the user", Node: "a-1", Err: errors.New("the secret cause")}})
		if err != nil || bytes.Contains(b, []byte("cause")) {
			t.Fatalf("%q, %v", b, err)
		}
		have, err := c.Decode(b)
		want := &bridge.Error{Code: code, Msg: "message for the user", Node: "a-1"}
		if err != nil || !reflect.DeepEqual(have.Err, error(want)) {
			t.Errorf("have %v, %v, want %v", have.Err, err, want)
		}
	}
	b, _ := c.Encode(&link.Envelope{Err: errors.New("a plain error")})
	if have, err := c.Decode(b); err != nil || bridge.CodeOf(have.Err) != bridge.Internal {
		t.Errorf("have %v, %v", have, err)
	}
	if _, err := c.Encode(&link.Envelope{Body: bridge.PeerNegotiate{}}); err == nil {
		t.Error("a peer connection event was encoded")
	}
	b, _ = c.Encode(&link.Envelope{Body: bridge.Enter{}})
	if _, err := c.Decode(bytes.Replace(b, []byte("Enter"), []byte("Eaten"), 1)); bridge.CodeOf(err) != bridge.NotSupported {
		t.Errorf("an unknown name: %v", err)
	}
	b[0]++
	if _, err := c.Decode(b); err == nil {
		t.Error("a message with another wire version was decoded")
	}
}

// Secrets are transmitted although they are redacted in print. Otherwise a room would lose its passwords in a
// failover.
func TestSecretsAreTransmitted(t *testing.T) {
	c := link.NewCodec()
	want := bridge.SetSecrets{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m", bridge.Speaker: "s"}}
	b, err := c.Encode(&link.Envelope{Body: want})
	if err != nil {
		t.Fatal(err)
	}
	if have, err := c.Decode(b); err != nil || !reflect.DeepEqual(have.Body, want) {
		t.Errorf("have %v, %v", have, err)
	}
}

// TestWireNames pins the names of messages. Add a line to the file for a new type; never change one.
func TestWireNames(t *testing.T) {
	want, err := os.ReadFile("testdata/wire_names.txt")
	if err != nil {
		t.Fatal(err)
	}
	if got := link.WireNames(); !slices.Equal(got, strings.Fields(string(want))) {
		t.Errorf("the wire names differ from testdata/wire_names.txt: %v", got)
	}
}

// The bytes come from a version in which Spec and Info had the settings as fields of their own.
func TestSettingsKeepTheirEncoding(t *testing.T) {
	at, attrs := time.Unix(1<<30, 0).UTC(), map[string]string{"k": "v"}
	shown := bridge.Settings{Title: "t", About: "a", Max: 2, WaitingRoom: true, NoChat: true, MaxBitrate: 4, Unlisted: true, Home: "h"}
	all := shown
	all.Default, all.Limit, all.NoHands, all.KeepChat = bridge.Listener, 3, true, 7
	for _, c := range []struct {
		body any
		hex  string
	}{
		{
			link.Create{Spec: bridge.Spec{
				ID: "r", Settings: all, Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "s"}, Ends: at, NeverJoined: 5, EmptyTimeout: 6,
				Keep: true, Attrs: attrs, Invited: true, Creator: bridge.Creator{Client: true}, Users: true,
			}},
			"0106070643726561746500016001020172020201740302016104040102017305010106010407100f010000000eb791f70000000000ffff" +
				"0801060901010a01010b01010c01080d010a0e010c0f010110010e11010112020168130501016b01761401011504030101001601010000",
		},
		{
			link.Found{Info: bridge.Info{
				ID: "r", Settings: shown, Secured: map[bridge.Role]bool{bridge.Speaker: true}, Locked: true, Members: 1, Ends: at,
				Recording: true, Created: at, Attrs: attrs, Invited: true, Users: true, Public: true,
			}},
			"01060605466f756e64000162010201720202017403020161040301020105010106010207010408100f010000000eb791f70000000000ffff" +
				"0901010a01010c01080d01010e100f010000000eb791f70000000000ffff100101110501016b0176120201681301011401011501010000",
		},
		{link.Found{Info: bridge.Info{ID: "r", Settings: bridge.Settings{NoHands: true}}}, "01060605466f756e64000108010201720b01010000"},
	} {
		codec := link.NewCodec()
		b, err := codec.Encode(&link.Envelope{Body: c.body})
		if err != nil || hex.EncodeToString(b) != c.hex {
			t.Fatalf("%+v is encoded as %x, %v; want %s", c.body, b, err, c.hex)
		}
		if e, err := codec.Decode(b); err != nil || !reflect.DeepEqual(e.Body, c.body) {
			t.Errorf("have %+v, %v\nwant %+v", e, err, c.body)
		}
	}
}

// A released node reads field 6 as an account with rights, and field 90 as that of a guest.
func TestUserOfAGuestHasItsOwnNumber(t *testing.T) {
	for asGuest, number := range map[bool]byte{false: 6, true: 90} {
		c, want := link.NewCodec(), link.Join{}
		want.Request.User, want.Request.AsGuest = "max", asGuest
		b, err := c.Encode(&link.Envelope{Body: want})
		if err != nil || bytes.Count(b, []byte("max")) != 1 || !bytes.Contains(b, []byte{number, 4, 3, 'm'}) {
			t.Errorf("encoded as %x, %v; want only field %d", b, err, number)
		}
		if have, err := c.Decode(b); err != nil || !reflect.DeepEqual(have.Body, want) {
			t.Errorf("have %+v, %v", have, err)
		}
	}
}

var update = flag.Bool("update", false, "rewrite testdata/shapes.txt")

// TestShapes pins the field numbers, because nodes of different versions communicate during a rolling upgrade. Add
// fields at the end; for any other change, increment Proto.
func TestShapes(t *testing.T) {
	seen, lines := map[reflect.Type]bool{}, []string{}
	for _, v := range link.Table() {
		shapes(reflect.TypeOf(v), seen, &lines)
	}
	slices.Sort(lines)
	text := strings.Join(lines, "\n") + "\n"
	const path = "testdata/shapes.txt"
	if *update {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if text != string(want) {
		t.Errorf("the wire format has changed; if that is intended, run this test with -update. Got\n%s", text)
	}
}

// TestReleasedFieldNumbers detects the changes that -update would hide.
func TestReleasedFieldNumbers(t *testing.T) {
	fieldsOf := func(path string) (all []string) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			name, fields, _ := strings.Cut(strings.TrimSpace(line), ": ")
			for field := range strings.SplitSeq(fields, ", ") {
				if field != "" {
					all = append(all, name+" "+field)
				}
			}
		}
		return all
	}
	retired := []string{"bridge.ReportCamera 1 Held bool", "bridge.Return 5 CameraHeld bool"} // 0.11.0 does not read them
	current := append(fieldsOf("testdata/shapes.txt"), retired...)
	for _, field := range fieldsOf("testdata/shapes-f81e182b.txt") {
		if !slices.Contains(current, field) && !strings.Contains(field, " _ ") {
			t.Errorf("a released field has changed: %s", field)
		}
	}
}

func shapes(t reflect.Type, seen map[reflect.Type]bool, lines *[]string) {
	if t.Kind() == reflect.Slice || t.Kind() == reflect.Pointer || t.Kind() == reflect.Map {
		if t.Kind() == reflect.Map {
			shapes(t.Key(), seen, lines)
		}
		shapes(t.Elem(), seen, lines)
		return
	}
	if t.Kind() != reflect.Struct || seen[t] || t.Implements(reflect.TypeFor[encoding.BinaryMarshaler]()) {
		return
	}
	seen[t] = true
	fields := []string{}
	all, numbers := link.NumberedFields(t)
	for i, f := range all {
		fields = append(fields, fmt.Sprintf("%s %s %s", numbers[i], f.Name, f.Type))
		if f.IsExported() {
			shapes(f.Type, seen, lines)
		}
	}
	*lines = append(*lines, fmt.Sprintf("%s: %s", t, strings.Join(fields, ", ")))
}

func FuzzDecode(f *testing.F) {
	c, r := link.NewCodec(), rand.New(rand.NewPCG(3, 4))
	for _, v := range link.Table() {
		full := reflect.New(reflect.TypeOf(v)).Elem()
		fill(r, full, 0)
		b, err := c.Encode(&link.Envelope{Seat: 1, Body: full.Interface()})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := c.Decode(b)
		if err != nil {
			return
		}
		again, err := c.Encode(e)
		if err != nil {
			t.Fatal(err)
		}
		back, err := c.Decode(again)
		if err != nil {
			t.Fatalf("cannot decode a re-encoded message: %v", err)
		}
		if twice, err := c.Encode(back); err != nil || !bytes.Equal(twice, again) {
			t.Errorf("%q is not %q, %v", twice, again, err)
		}
	})
}

func BenchmarkEvent(b *testing.B) {
	c := link.NewCodec()
	e := &link.Envelope{To: []uint32{1, 2, 3}, Version: 77, Body: bridge.Changed{P: bridge.Participant{
		ID: bridge.NewParticipantID(), Name: "Ann", Dialect: "ahoy", Joined: time.Now(), Attrs: map[string]string{"device": "x"},
	}, Changes: bridge.NameChanged}}
	size := 0
	for b.Loop() {
		raw, err := c.Encode(e)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := c.Decode(raw); err != nil {
			b.Fatal(err)
		}
		size = len(raw)
	}
	b.ReportMetric(float64(size), "bytes")
}
