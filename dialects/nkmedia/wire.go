package nkmedia

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"strconv"
	"unicode/utf8"

	"dragoman/dialects"
)

// object is a JSON object that the server builds.
type object = map[string]any

// frameKind is the type of a frame (PROTOCOL.md 3).
type frameKind uint8

const (
	isRequest frameKind = iota
	isResponse
	isAck
)

// errFrame reports a malformed frame, which closes the connection (PROTOCOL.md 3.4).
var errFrame = errors.New("the frame is not a request, a response or an ack")

// frame is a message from a client.
type frame struct {
	kind                 frameKind
	class, subclass, cmd string
	data                 json.RawMessage // nil if absent
	tid                  json.RawMessage // a number or a string, as received
	ok                   bool            // a response with the result "ok"
}

// decode reads a frame. Keys are case-sensitive, and unknown ones are ignored.
func decode(data []byte) (f frame, err error) {
	if !utf8.Valid(data) {
		return f, errFrame // forwarding it would break the recipients' connections
	}
	var all struct {
		Class    json.RawMessage `json:"class"`
		Subclass json.RawMessage `json:"subclass"`
		Cmd      json.RawMessage `json:"cmd"`
		Data     json.RawMessage `json:"data"`
		TID      json.RawMessage `json:"tid"`
		Result   json.RawMessage `json:"result"`
		Ack      json.RawMessage `json:"ack"`
	}
	if jsonv2.Unmarshal(data, &all, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) != nil {
		return f, errFrame
	}
	f.data, f.tid = all.Data, all.TID
	request := all.Class != nil && all.Cmd != nil && isTID(f.tid)
	switch {
	case request:
		f.subclass = core
		err = errors.Join(text(all.Class, &f.class), text(all.Cmd, &f.cmd))
		if all.Subclass != nil && string(all.Subclass) != "null" {
			err = errors.Join(err, text(all.Subclass, &f.subclass))
		}
	case all.Result != nil && isTID(f.tid):
		f.kind, f.ok = isResponse, string(all.Result) == `"ok"`
	case isTID(all.Ack):
		f.kind, f.tid = isAck, all.Ack
	default:
		err = errFrame
	}
	return f, err
}

func text(raw json.RawMessage, into *string) error {
	if json.Unmarshal(raw, into) != nil || string(raw) == "null" {
		return errFrame
	}
	return nil
}

// maxTID is the maximum length of a request ID, in bytes. The ID is stored until the response.
const maxTID = 1 << 10

// isTID reports whether a value is a valid request ID.
func isTID(raw json.RawMessage) bool {
	return len(raw) > 0 && len(raw) <= maxTID && (raw[0] == '"' || raw[0] == '-' || raw[0] >= '0' && raw[0] <= '9')
}

// number returns the tid of the server request that a frame responds to, or 0.
func (f frame) number() int {
	n, err := strconv.Atoi(string(f.tid))
	if err != nil {
		return 0
	}
	return n
}

// The frames that the server sends.
type (
	response struct {
		Result string          `json:"result"`
		Data   any             `json:"data,omitempty"`
		TID    json.RawMessage `json:"tid"`
	}
	ack struct {
		ACK json.RawMessage `json:"ack"`
	}
	serverRequest struct {
		Class string `json:"class"`
		Cmd   string `json:"cmd"`
		Data  any    `json:"data,omitempty"`
		TID   int    `json:"tid"`
	}
	// delivery is the data of an event (PROTOCOL.md 5.4).
	delivery struct {
		Class    string          `json:"class"`
		Subclass string          `json:"subclass,omitempty"`
		Type     string          `json:"type,omitempty"`
		Obj      string          `json:"obj_id,omitempty"`
		Body     json.RawMessage `json:"body,omitempty"`
	}
)

// encode returns the request's frame. Each client of a room gets an event with its own tid, so that is built without reflection.
func (r serverRequest) encode() ([]byte, error) {
	d, isEvent := r.Data.(delivery)
	if !isEvent {
		return dialects.EncodeJSON(r)
	}
	const around = 256 // bytes; usually enough for all but the body
	b := make([]byte, 0, around+len(d.Body))
	b = appendField(appendField(b, `{"class":`, r.Class), `,"cmd":`, r.Cmd)
	b = appendField(b, `,"data":{"class":`, d.Class)
	for _, f := range [...][2]string{{`,"subclass":`, d.Subclass}, {`,"type":`, d.Type}, {`,"obj_id":`, d.Obj}} {
		if f[1] != "" {
			b = appendField(b, f[0], f[1])
		}
	}
	if len(d.Body) > 0 {
		out := bytes.NewBuffer(append(b, `,"body":`...))
		if err := json.Compact(out, d.Body); err != nil {
			return nil, err
		}
		b = out.Bytes()
	}
	if bytes.Contains(b, []byte("\u2028")) || bytes.Contains(b, []byte("\u2029")) { // other frames escape these too
		return dialects.EncodeJSON(r)
	}
	return append(strconv.AppendInt(append(b, `},"tid":`...), int64(r.TID), 10), '}'), nil
}

func appendField(b []byte, prefix, value string) []byte {
	b, _ = jsontext.AppendQuote(append(b, prefix...), value) // it replaces invalid UTF-8, as encoding/json does
	return b
}

// description is an offer or an answer (PROTOCOL.md 8.1).
type description struct {
	SDP     string `json:"sdp"`
	Type    string `json:"sdp_type"`
	Trickle bool   `json:"trickle_ice"`
	Backend string `json:"backend,omitempty"`
}
