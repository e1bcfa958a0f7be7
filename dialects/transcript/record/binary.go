package record

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
)

func isProtobuf(h http.Header) bool { return strings.Contains(h.Get("Content-Type"), "protobuf") }

// callAsJSON converts a protobuf call, which may pass for text but has no keys by which to
// find secrets. Bodies that no codec converts are dropped if the transcript omits binary data.
func (r *Transcriber) callAsJSON(req *http.Request, body, answer []byte) (_ *http.Request, jsonBody, jsonAnswer []byte) {
	for _, c := range r.codecs {
		calls, ok := c.(transcript.CallDecoder)
		if !ok {
			continue
		}
		if jsonBody, jsonAnswer, err := calls.DecodeCall(req.URL.Path, body, answer); err == nil {
			req = req.Clone(req.Context())
			req.Header.Set("Content-Type", "application/json")
			return req, jsonBody, jsonAnswer
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.omitBinary {
		return req, nil, nil
	}
	r.undecoded++
	return req, body, answer
}

// Undecoded returns how many binary messages were recorded that no codec could decode. They
// may contain secrets.
func (r *Transcriber) Undecoded() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.undecoded
}

func (r *Transcriber) decodeBinary(who string, server bool, data []byte) (v any, encoding string, err error) {
	for name, c := range r.codecs {
		decode := c.Decode
		if requests, ok := c.(transcript.RequestDecoder); ok && !server {
			decode = requests.DecodeRequest
		}
		if v, err := decode(who, data); err == nil {
			return v, name, nil
		}
	}
	return nil, "", errors.New("no codec can decode the binary message")
}

// recordBinary stores in a step the data that no codec has decoded.
func (r *Transcriber) recordBinary(s *transcript.Step, data []byte) {
	if r.omitBinary || len(data) == 0 {
		s.Text, s.Note = transcript.Value{Set: true, V: ""}, fmt.Sprintf("%d bytes of binary data omitted", len(data))
		return
	}
	for _, c := range r.codecs {
		if c, ok := c.(transcript.Redactor); ok {
			data = c.Redact(data)
		}
	}
	s.Binary = r.d.scrub(data)
	maskEmbedded(s.Binary)
	r.undecoded++
}

// scrub returns a copy of binary data in which the known secrets are overwritten.
func (g *generalizer) scrub(data []byte) []byte {
	out := slices.Clone(data)
	for _, o := range g.odd {
		out = bytes.ReplaceAll(out, []byte(o.text), bytes.Repeat([]byte("*"), len(o.text)))
	}
	for _, at := range tokens(out) {
		if k, ok := g.known.get(transcript.KeyOf(string(out[at[0]:at[1]]))); ok && k.secret {
			for i := at[0]; i < at[1]; i++ {
				out[i] = '*'
			}
		}
	}
	return out
}
