package link_test

import (
	"bytes"
	"encoding"
	"encoding/hex"
	"errors"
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

func TestHeadKeepsItsEncoding(t *testing.T) {
	fault := &bridge.Error{Code: bridge.NotFound, Msg: "m", Node: "n", Reason: new(bridge.Quote("q"))}
	b, err := link.NewCodec().Encode(&link.Envelope{Seat: 1, Number: 2, To: []uint32{3}, Version: 4, Err: fault, Body: link.Over{}})
	const want = "01010101020102030201030401040546010101050202016d0302016e043701357b226b696e64223a226e6f746963652e71756f746564222c2261726773223a7b2274657874223a7b2274657874223a2271227d7d7d000605044f7665720000"
	if err != nil || hex.EncodeToString(b) != want {
		t.Errorf("encoded as %x, %v; want %s", b, err, want)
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

// A node reads field 6 as an account with rights, and field 90 as that of a guest.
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
