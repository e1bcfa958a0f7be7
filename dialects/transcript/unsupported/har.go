package unsupported

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// harEntry is the relevant part of an entry of HAR 1.2.
type harEntry struct {
	Request struct {
		Method, URL string
		Headers     []struct{ Name, Value string }
		PostData    struct{ Text string }
	}
	Messages []struct { // an extension of Chromium
		Type   string
		Opcode float64
		Data   string // base64 for a binary frame
	} `json:"_webSocketMessages"`
}

var errNotHAR = errors.New("the file is neither a transcript nor a HAR file")

func parseHAR(text string) (*Capture, error) {
	var har struct{ Log struct{ Entries []harEntry } }
	decoder := json.NewDecoder(strings.NewReader(text))
	if err := decoder.Decode(&har); err != nil {
		return nil, describeJSONError(text, err)
	}
	if har.Log.Entries == nil {
		return nil, fmt.Errorf("%w: log.entries is missing", errNotHAR)
	}
	if end := decoder.InputOffset(); strings.TrimSpace(text[end:]) != "" {
		return nil, fmt.Errorf("unexpected data after line %d: pass each HAR file separately", lineAt(text, end))
	}
	c := &Capture{}
	for i, e := range har.Log.Entries {
		if err := c.addEntry(e); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
	}
	return c, nil
}

// describeJSONError does not wrap err, which may quote a secret.
func describeJSONError(text string, err error) error {
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("%w: invalid JSON in line %d", errNotHAR, lineAt(text, e.Offset))
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%w: a value in line %d has an unexpected type", errNotHAR, lineAt(text, e.Offset))
	}
	if errors.Is(err, io.EOF) {
		return errors.New("the file is empty: export it again")
	}
	return fmt.Errorf("the file is cut off in line %d: export it again", lineAt(text, int64(len(text))))
}

func lineAt(text string, offset int64) int {
	return 1 + strings.Count(text[:min(int(offset), len(text))], "\n")
}

func (c *Capture) addEntry(e harEntry) error {
	header := http.Header{}
	for _, h := range e.Request.Headers {
		header.Set(h.Name, h.Value)
	}
	userAgent := header.Get("User-Agent")
	if len(e.Messages) == 0 {
		u, err := url.Parse(e.Request.URL)
		if err == nil && strings.HasPrefix(u.Scheme, "http") && header.Get("Sec-WebSocket-Version")+header.Get("Upgrade") == "" {
			c.calls = append(c.calls, call{userAgent, strings.ToUpper(e.Request.Method), u.Host, u.Path, []byte(e.Request.PostData.Text)})
		}
		return nil
	}
	s := &socket{userAgent: userAgent}
	for _, m := range e.Messages {
		if m.Type != "send" && m.Type != "receive" && m.Type != "error" {
			return errors.New(`a WebSocket message has an unknown type: expected "send", "receive" or "error"`)
		}
		if m.Type != "send" || m.Opcode > websocket.BinaryMessage {
			continue
		}
		f := dialects.Frame{Binary: m.Opcode == websocket.BinaryMessage, Data: []byte(m.Data)}
		if f.Binary {
			var err error
			if f.Data, err = base64.StdEncoding.DecodeString(m.Data); err != nil {
				return errors.New("a binary WebSocket frame is not valid base64")
			}
		}
		s.frames = append(s.frames, f)
	}
	c.sockets = append(c.sockets, s)
	return nil
}
