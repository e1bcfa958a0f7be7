package transcript

import (
	"crypto/sha256"
	"fmt"
	"unicode/utf8"
)

// Codec is a message encoding. It is called for the frames of a connection in order.
type Codec interface {
	Encode(who string, msg any) ([]byte, error)
	Decode(who string, data []byte) (msg any, err error)
}

// A Redactor is a Codec that finds credentials even in messages that it cannot decode in full.
type Redactor interface {
	// Redact returns a copy of data in which the credentials are overwritten.
	Redact(data []byte) []byte
}

// A RequestDecoder is a Codec in which clients and servers use different message types. Its
// Decode method reads the server's.
type RequestDecoder interface {
	DecodeRequest(who string, data []byte) (msg any, err error)
}

// A CallDecoder is a Codec whose servers accept their protobuf HTTP calls in JSON, too.
type CallDecoder interface {
	DecodeCall(path string, request, response []byte) (jsonRequest, jsonResponse []byte, err error)
}

// A QueryCodec is a Codec whose clients also put messages into the query of a URL.
type QueryCodec interface {
	// DecodeQuery returns the JSON text of a value that holds a message, and any other value unchanged.
	DecodeQuery(key, value string) string
	EncodeQuery(key, value string) (string, error)
}

// DecodeResponseBody decodes the body of an HTTP response: JSON, or binary data that a codec supports.
func DecodeResponseBody(codecs map[string]Codec, who string, data []byte) (any, error) {
	if !utf8.Valid(data) {
		for _, c := range codecs {
			if v, err := c.Decode(who, data); err == nil {
				return v, nil
			}
		}
	}
	return DecodeJSON(data)
}

// Digest replaces an undecodable binary body with its hash, which can be compared and reveals no secret.
func Digest(data []byte) any { return map[string]any{"sha256": fmt.Sprintf("%x", sha256.Sum256(data))} }
