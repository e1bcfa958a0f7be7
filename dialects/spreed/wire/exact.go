package wire

import (
	"encoding/json"
	"slices"
	"strings"
)

// keys are the JSON keys of the payloads that are forwarded from client to client.
var keys = []string{"type", "sdp", "_conference", "_token", "_id", "sdpMLineIndex", "sdpMid", "candidate"}

// unmarshalExact decodes with case-sensitive keys, as the receiving client does. encoding/json would let "_TOKEN"
// override "_token".
func unmarshalExact(data []byte, into any) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	for name := range fields {
		if alike := func(k string) bool { return strings.EqualFold(k, name) }; !slices.Contains(keys, name) && slices.ContainsFunc(keys, alike) {
			delete(fields, name)
		}
	}
	data, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *Description) UnmarshalJSON(data []byte) error {
	type plain Description
	return unmarshalExact(data, (*plain)(d))
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *ICE) UnmarshalJSON(data []byte) error {
	type plain ICE
	return unmarshalExact(data, (*plain)(c))
}
