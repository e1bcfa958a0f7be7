package asn

import (
	"errors"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// TestEveryCode checks that every bridge error code maps to a protocol error number.
func TestEveryCode(t *testing.T) {
	for _, c := range bridge.Codes() {
		if n, ok := errorNumbers[c]; !ok || !n.Known() {
			t.Errorf("code %v maps to unknown error number %d", c, n)
		}
	}
	if len(errorNumbers) != len(bridge.Codes()) {
		t.Errorf("%d error codes, but %d mappings", len(bridge.Codes()), len(errorNumbers))
	}
	for _, c := range []struct {
		err  error
		want rose.ConferenceError
	}{
		{errors.New("oops"), rose.InternalError},
		{fail(rose.NotPublishing, "x"), rose.NotPublishing},
		{&rose.Unfit{Member: "x", Large: true}, rose.TooLarge},
		{&rose.Unfit{Member: "x"}, rose.InvalidArgument},
		{errors.Join(&rose.Unfit{Member: "x", Large: true}, nil), rose.TooLarge},
		{bridge.Errorf(bridge.RoomFull, "x"), rose.TooMany},
	} {
		f := failureOf(c.err)
		if f.number != c.want || f.onWire().ErrorString == "" || f.onWire().ErrorDetail != int64(c.want) {
			t.Errorf("failureOf(%v) = %v, want %d", c.err, f, c.want)
		}
	}
	if f := failureOf(errors.New("a password")); f.onWire().ErrorString == "a password" {
		t.Error("the text of an internal error is sent to the client")
	}
}

// TestEveryReason checks that every reason for leaving maps to a protocol reason code.
func TestEveryReason(t *testing.T) {
	for r := bridge.ByWish; r <= bridge.Refused; r++ {
		if n, ok := removalReasons[r]; !ok || !n.Known() {
			t.Errorf("reason %v: code %d, mapped %v", r, n, ok)
		}
	}
}

// TestEveryOperation checks that every operation has exactly one handler or is a server event.
func TestEveryOperation(t *testing.T) {
	for _, o := range rose.Operations() {
		_, free := methods[o.ID]
		_, of := actions[o.ID]
		servers := o.ID >= rose.OpPartyAdded
		if free && of || !free && !of != servers {
			t.Errorf("%s: has a method: %v, has an action: %v", o.Name, free, of)
		}
	}
	for id, do := range methods {
		if _, err := do(t.Context(), nil, new(rose.SDPOfferArgument)); bridge.CodeOf(err) != bridge.Internal {
			t.Errorf("operation %d with the wrong argument type: got %v, want an internal error", id, err)
		}
	}
	for id, do := range actions {
		if _, err := do(nil, t.Context(), new(rose.PartyTalkingArgument)); bridge.CodeOf(err) != bridge.Internal {
			t.Errorf("operation %d with the wrong argument type: got %v, want an internal error", id, err)
		}
	}
}
