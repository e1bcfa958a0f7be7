// Package ber converts the asn dialect's BER messages to and from their JSON form, so that transcripts can record
// and match them like JSON messages.
package ber

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"dragoman/dialects/asn/rose"
)

// maxCalls bounds the number of stored calls that await a response.
const maxCalls = 10_000

// Codec translates the frames of one transcript or one script. It implements transcript.Codec and is safe for
// concurrent use by several connections.
type Codec struct {
	mu    sync.Mutex
	calls map[string]rose.Operation // by connection and invokeID, because a response does not identify its type
}

// New returns a codec with no pending calls.
func New() *Codec { return &Codec{calls: map[string]rose.Operation{}} }

// Encode writes a message in BER.
func (c *Codec) Encode(who string, msg any) ([]byte, error) {
	text, err := json.Marshal(msg)
	if err != nil {
		return nil, err
	}
	m, err := rose.JSON.Decode(text)
	if err != nil {
		return nil, err
	}
	if m.Error != nil {
		v := new(rose.RequestError)
		if err := m.Error.Error.Into(v); err != nil {
			return nil, err
		}
		m.Error.Error = rose.Any{Value: v}
	}
	if m.Invoke == nil {
		return rose.BER.Encode(m), nil
	}
	if m.Invoke.OperationID == nil {
		m.Invoke.OperationID = new(int64)
	}
	argument := rose.Any{}
	if op, ok := c.trackCall(who, m.Invoke); ok && m.Invoke.Argument.Present() {
		v := op.Argument()
		if err := m.Invoke.Argument.Into(v); err != nil {
			return nil, err
		}
		argument.Value = v
	}
	m.Invoke.Argument = argument
	return rose.BER.Encode(m), nil
}

// trackCall returns the operation of a call and stores it for decoding the response.
func (c *Codec) trackCall(who string, i *rose.Invoke) (rose.Operation, bool) {
	var id int64
	var name string
	if i.OperationID != nil {
		id = *i.OperationID
	}
	if i.OperationName != nil {
		name = *i.OperationName
	}
	op, ok := rose.Lookup(id, name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if ok && i.InvokeID != rose.EventID && len(c.calls) < maxCalls {
		c.calls[who+" "+fmt.Sprint(i.InvokeID)] = op
	}
	return op, ok
}

// takeCall removes and returns the operation that a response belongs to.
func (c *Codec) takeCall(who string, id int64) (rose.Operation, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := who + " " + fmt.Sprint(id)
	op, ok := c.calls[key]
	delete(c.calls, key)
	return op, ok
}

// Redact implements transcript.Redactor: it overwrites the login in a call of an unknown operation.
func (c *Codec) Redact(data []byte) []byte {
	m, err := rose.BER.Decode(data)
	if err != nil || m.Invoke == nil || m.Invoke.Authentication == nil {
		return data
	}
	login := m.Invoke.Authentication.Auth.AuthData
	return bytes.ReplaceAll(data, login, bytes.Repeat([]byte("*"), len(login)))
}

// Decode reads a message in BER.
func (c *Codec) Decode(who string, data []byte) (any, error) {
	m, err := rose.BER.Decode(data)
	if err != nil {
		return nil, err
	}
	var in *rose.Any
	var v rose.Value
	switch {
	case m.Invoke != nil:
		op, ok := c.trackCall(who, m.Invoke)
		if !ok {
			return nil, errors.New("unknown operation")
		}
		in, v = &m.Invoke.Argument, op.Argument()
	case m.Result != nil:
		op, ok := c.takeCall(who, m.Result.InvokeID)
		if !ok {
			return nil, errors.New("result without a matching call")
		}
		in, v = &m.Result.Result.Result, op.Result()
	case m.Error != nil:
		in, v = &m.Error.Error, new(rose.RequestError)
	}
	if in != nil && in.Present() {
		if err := in.Into(v); err != nil {
			return nil, err
		}
		*in = rose.Any{Value: v}
	}
	d := json.NewDecoder(bytes.NewReader(rose.JSON.Encode(m)))
	d.UseNumber()
	var msg any
	err = d.Decode(&msg)
	return msg, err
}
