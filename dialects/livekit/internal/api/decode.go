package api

import (
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/bridge"
)

// DecodeRequest decodes a client's message and drops its unknown fields. It counts the elements first, because two
// bytes on the wire can decode to a struct of hundreds of bytes. It returns TooMany if there are more than limit.
func DecodeRequest(data []byte, isJSON bool, limit int, m proto.Message) error {
	switch {
	case isJSON && countJSONElements(data) <= limit:
		return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, m)
	case !isJSON && countElements(data, m.ProtoReflect().Descriptor(), limit) <= limit:
		return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, m)
	}
	return bridge.Errorf(bridge.TooMany, "the request has more than %d elements (dialects.livekit.max_request_elements)", limit)
}

// countElements counts the fields of an encoded message, including nested ones. It stops above
// limit, and at invalid data, which the decoder reports.
func countElements(data []byte, d protoreflect.MessageDescriptor, limit int) (count int) {
	for len(data) > 0 && count <= limit {
		number, kind, tagLen := protowire.ConsumeTag(data)
		if tagLen < 0 {
			break
		}
		valueLen := protowire.ConsumeFieldValue(number, kind, data[tagLen:])
		if valueLen < 0 {
			break
		}
		count++
		if f := d.Fields().ByNumber(number); f != nil && f.Message() != nil && kind == protowire.BytesType {
			nested, _ := protowire.ConsumeBytes(data[tagLen:])
			count += countElements(nested, f.Message(), limit-count)
		}
		data = data[tagLen+valueLen:]
	}
	return count
}

// countJSONElements counts the members of all objects and arrays; an empty one counts as one.
func countJSONElements(data []byte) (count int) {
	quoted := false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case !quoted && (c == '{' || c == '[' || c == ','):
			count++
		}
	}
	return count
}

// Truncate replaces invalid UTF-8 in s, and shortens it to at most most bytes at a character boundary.
func Truncate(s string, most int) string {
	return bridge.Truncate(strings.ToValidUTF8(s, "?"), most)
}
