package link

import (
	"errors"
	"fmt"
	"reflect"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

// wireVersion is the first byte of every message.
const wireVersion = 1

// MaxMessage is the maximum message size in bytes. It fits the full state of a room with thousands of
// participants.
const MaxMessage = 64 << 20

// Envelope wraps every message on a link.
type Envelope struct {
	Seat    uint32   // number of the member that the message concerns, unique within the stream
	Number  uint64   // matches a response to its request
	To      []uint32 // member numbers of an event's recipients
	Version uint64   // the room's version at an event
	Err     error    // the error of a response; its wrapped cause is not transmitted
	Body    any      // a value of a type in wireTypes, or nil
}

// head is the encoded part of an envelope that precedes the body.
type head struct {
	Seat    uint32
	Number  uint64
	To      []uint32
	Version uint64
	Fault   *wireError
	Name    string
}

// wireError is the wire form of an error.
type wireError struct {
	Code bridge.Code
	Msg  string
	Node bridge.NodeID

	Reason *bridge.Notice
}

func toWireError(err error) *wireError {
	if err == nil {
		return nil
	}
	f := &wireError{Code: bridge.CodeOf(err), Msg: bridge.MessageOf(err)}
	if e, ok := errors.AsType[*bridge.Error](err); ok {
		f.Node, f.Reason = e.Node, e.Reason
	}
	return f
}

func (e *wireError) error() error {
	if e == nil {
		return nil
	}
	return &bridge.Error{Code: e.Code, Msg: e.Msg, Node: e.Node, Reason: e.Reason}
}

// addNoticeText adds the English text to a notice, for a node that does not know its kind.
func addNoticeText(body any) any {
	switch b := body.(type) {
	case bridge.Data:
		if b.Notice != nil && len(b.Data) == 0 {
			b.Data = []byte(catalog.English().Format(*b.Notice))
			return b
		}
	case bridge.Send:
		if b.Notice != nil && len(b.Data) == 0 {
			b.Data = []byte(catalog.English().Format(*b.Notice))
			return b
		}
	}
	return body
}

// Encode encodes an envelope.
func (c *Codec) Encode(e *Envelope) ([]byte, error) {
	b, _, err := c.encode(e)
	return b, err
}

// encode also returns encoder.cuts.
func (c *Codec) encode(e *Envelope) (b []byte, cuts []int, err error) {
	h := head{Seat: e.Seat, Number: e.Number, To: e.To, Version: e.Version, Fault: toWireError(e.Err)}
	var body reflect.Value
	if e.Body != nil {
		body = reflect.ValueOf(addNoticeText(e.Body))
		if h.Name = c.names[body.Type()]; h.Name == "" {
			return nil, nil, fmt.Errorf("type %s cannot be sent over a cluster link", body.Type())
		}
	}
	enc := encoder{Codec: c}
	b, err = enc.append([]byte{wireVersion}, reflect.ValueOf(h))
	if err == nil && e.Body != nil {
		b, err = enc.append(b, body)
	}
	return b, enc.cuts, err
}

// Decode decodes an envelope. For an unknown body type, which comes from a newer node, it returns the envelope
// without a body and NotSupported.
func (c *Codec) Decode(b []byte) (*Envelope, error) {
	if len(b) == 0 || b[0] != wireVersion {
		return nil, errMalformed("unsupported wire version")
	}
	r := reader{codec: c, b: b[1:]}
	var h head
	r.value(reflect.ValueOf(&h).Elem())
	if r.err != nil {
		return nil, r.err
	}
	e := &Envelope{Seat: h.Seat, Number: h.Number, To: h.To, Version: h.Version, Err: h.Fault.error()}
	if h.Name == "" {
		return e, nil
	}
	t := c.types[h.Name]
	if t == nil {
		return e, bridge.Errorf(bridge.NotSupported, "this node does not support the message type")
	}
	v := reflect.New(t).Elem()
	r.value(v)
	if r.err == nil && len(r.b) > 0 {
		r.fail("trailing bytes")
	}
	e.Body = v.Interface()
	return e, r.err
}
