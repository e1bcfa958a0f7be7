package transcript

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"
)

// A Redactor is a Codec that finds credentials even in messages that it cannot decode in full.
type Redactor interface {
	// Redact returns a copy in which they are overwritten.
	Redact(data []byte) []byte
}

func (r *Recording) decoded(who string, data []byte) (v any, encoding string, err error) {
	for name, c := range r.codecs {
		if v, err := c.Decode(who, data); err == nil {
			return v, name, nil
		}
	}
	return nil, "", errors.New("nobody knows the encoding")
}

// answerBody reads the body of an HTTP answer: JSON, or binary data that a codec knows.
func answerBody(codecs map[string]Codec, who string, data []byte) (any, error) {
	if !utf8.Valid(data) {
		for _, c := range codecs {
			if v, err := c.Decode(who, data); err == nil {
				return v, nil
			}
		}
	}
	return decode(data)
}

// digest stands for a binary body that nobody can read: it can be compared, and shows no secret.
func digest(data []byte) any { return map[string]any{"sha256": fmt.Sprintf("%x", sha256.Sum256(data))} }

// binary puts data into a step that no codec has decoded.
func (r *Recording) binary(s *Step, data []byte) {
	if r.omitBinary || len(data) == 0 {
		s.Text, s.Note = Value{true, ""}, fmt.Sprintf("%d bytes of binary data are left out", len(data))
		return
	}
	for _, c := range r.codecs {
		if c, ok := c.(Redactor); ok {
			data = c.Redact(data)
		}
	}
	s.Binary = r.d.scrub(data)
}

// scrub returns binary data without the secrets that are known.
func (d *distiller) scrub(data []byte) []byte {
	out := slices.Clone(data)
	for _, o := range d.odd {
		out = bytes.ReplaceAll(out, []byte(o.text), bytes.Repeat([]byte("*"), len(o.text)))
	}
	for _, at := range tokens(out) {
		if k, ok := d.known.get(keyOf(string(out[at[0]:at[1]]))); ok && k.secret {
			for i := at[0]; i < at[1]; i++ {
				out[i] = '*'
			}
		}
	}
	return out
}
