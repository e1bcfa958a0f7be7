package replay

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/transport"
)

// fetch sends a request and compares the response. Redirects are not followed.
func (p *player) fetch(req *http.Request, s *transcript.Step) error {
	want := s.Expect
	client := transport.RoundTripper(p.world)
	defer client.CloseIdleConnections()
	resp, err := client.RoundTrip(req)
	if err != nil {
		return failf("%s %s: %v", req.Method, shownURI(req.URL), err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, transport.ReadLimit))
	if err != nil {
		return failf("%s %s: %v", req.Method, shownURI(req.URL), err)
	}
	if want == nil {
		return nil
	}
	body, err := p.decodeBody(s, data)
	if p.fetched != nil {
		if err == nil && !want.Text.Set {
			p.fetched(s, body)
		} else {
			p.fetched(s, string(data))
		}
	}
	if diffs := p.compare(resp, data, transcript.Value{Set: err == nil, V: body}, want); len(diffs) > 0 {
		return &Failure{
			What:        fmt.Sprintf("%s %s: unexpected response: %s", req.Method, shownURI(req.URL), resp.Status),
			Differences: diffs,
			Frames:      []string{transcript.Shorten(string(data))},
			refused:     refusesRequest(want, resp.StatusCode, body),
			status:      resp.StatusCode,
			received:    []*receivedFrame{{Message: transport.Message{Type: websocket.TextMessage, Data: data}, value: body, bad: err}},
		}
	}
	return nil
}

// refusesRequest reports whether a response is an error, although success is expected.
func refusesRequest(want *transcript.Expect, status int, body any) bool {
	if want.Status == 0 || want.Status >= http.StatusBadRequest || quirks.Refuses(want.Body.V) {
		return false
	}
	return status >= http.StatusBadRequest || quirks.Refuses(body)
}

// decodeBody returns the value of a response body that a step's pattern is compared with.
func (p *player) decodeBody(s *transcript.Step, data []byte) (any, error) {
	body, err := transcript.DecodeResponseBody(p.Codecs, s.Who, data)
	switch {
	case err != nil && !utf8.Valid(data):
		return transcript.Digest(data), nil
	case err == nil && s.Expect.Reduced:
		return lkview.Response(s.Path, body), nil
	}
	return body, err
}

// shownURI returns the path and query of a request for a report. It omits a query that has an access token.
func shownURI(u *url.URL) string {
	if u.Query().Has("access_token") {
		return u.EscapedPath()
	}
	return u.RequestURI()
}

func (p *player) compare(resp *http.Response, data []byte, body transcript.Value, want *transcript.Expect) []transcript.Difference {
	var diffs []transcript.Difference
	if want.Status != 0 && want.Status != resp.StatusCode {
		diffs = append(diffs, transcript.Difference{Path: "status", Want: fmt.Sprint(want.Status), Got: fmt.Sprint(resp.StatusCode), Kind: transcript.Changed})
	}
	add := func(where string, pattern, got any) {
		for _, d := range transcript.Match(pattern, got, p.vars, time.Now()) {
			d.Path = where + d.Path[1:]
			diffs = append(diffs, d)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(want.Headers)) {
		var got any = transcript.NoValue{}
		if v := resp.Header.Values(k); len(v) > 0 {
			got = v[0]
			for _, one := range v[1:] { // one matching value is enough
				if len(transcript.MatchDryRun(want.Headers[k].V, got, p.vars, time.Now())) > 0 {
					got = one
				}
			}
		}
		add("header "+k, want.Headers[k].V, got)
	}
	if want.Text.Set {
		add("text", want.Text.V, string(data))
	}
	if want.Body.Set {
		if !body.Set {
			return append(diffs, transcript.Difference{Path: "body", Want: "JSON", Got: transcript.Shorten(string(data)), Kind: transcript.Changed})
		}
		add("body", want.Body.V, body.V)
	}
	return diffs
}

// expectFrames compares the next frame with the step, or the next several for "any_order".
func (p *player) expectFrames(ctx context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	var got []transport.Message
	for range max(1, len(s.AnyOrder)) {
		f, open, err := c.next(ctx, orDefault(s.Within, defaultWithin))
		if err != nil {
			return err
		}
		if !open {
			code, reason := c.CloseCode()
			return failf("want a frame, the connection was closed, code %d %q", code, reason)
		}
		got = append(got, f)
	}
	diffs := p.compareFrames(c, s, got)
	if len(diffs) > 0 {
		return &Failure{What: "received frame does not match", Differences: diffs}
	}
	return p.deliverAnswers(ctx, c, s.Who)
}

// deliverAnswers passes the received SDP answers to the Stage.
func (p *player) deliverAnswers(ctx context.Context, c *conn, who string) error {
	answers := c.answers
	c.answers = nil
	stage, ok := p.world.(Stage)
	if !ok {
		return nil
	}
	for _, a := range answers {
		if err := stage.Answered(ctx, who, a); err != nil {
			return failf("cannot apply the server's SDP answer: %v", err)
		}
	}
	return nil
}

func (p *player) compareFrames(c *conn, s *transcript.Step, got []transport.Message) []transcript.Difference {
	f := got[0]
	switch {
	case s.Text.Set && f.Type == websocket.TextMessage:
		return transcript.Match(s.Text.V, string(f.Data), p.vars, f.At)
	case s.Binary != nil && f.Type == websocket.BinaryMessage:
		if string(s.Binary) != string(f.Data) {
			return []transcript.Difference{{Path: "$", Want: fmt.Sprintf("binary %x", s.Binary), Got: f.String(), Kind: transcript.Changed}}
		}
		return nil
	case s.Text.Set || s.Binary != nil:
		return []transcript.Difference{{Path: "$", Want: "a frame of the other type (text or binary)", Got: f.String(), Kind: transcript.Changed}}
	}
	var values []any
	for _, f := range got {
		v, err := p.decode(s.Who, f)
		if err != nil {
			return []transcript.Difference{{Path: "$", Want: err.Error(), Got: f.String(), Kind: transcript.Changed}}
		}
		c.collectSDP(v)
		values = append(values, v)
	}
	if s.Msg.Set {
		return transcript.Match(s.Msg.V, values[0], p.vars, f.At)
	}
	patterns := make([]any, len(s.AnyOrder))
	for i, v := range s.AnyOrder {
		patterns[i] = v.V
	}
	return transcript.Match(map[string]any{"$unordered": patterns}, values, p.vars, f.At)
}

// decode returns the message in a frame.
func (p *player) decode(who string, f transport.Message) (any, error) {
	if coder, ok := p.world.(Coder); ok {
		if f.Type != websocket.BinaryMessage {
			return nil, errors.New("a binary frame")
		}
		return coder.Decode(who, f.Data)
	}
	if f.Type == websocket.BinaryMessage {
		if c := p.conns[who]; c != nil && p.Codecs[c.encoding] != nil {
			return p.Codecs[c.encoding].Decode(who, f.Data)
		}
		for _, name := range slices.Sorted(maps.Keys(p.Codecs)) {
			if v, err := p.Codecs[name].Decode(who, f.Data); err == nil {
				return v, nil
			}
		}
	}
	v, err := transcript.DecodeJSON(f.Data)
	if err != nil || f.Type != websocket.TextMessage {
		return nil, errors.New("a text frame with JSON")
	}
	return v, nil
}

func (p *player) http(ctx context.Context, s *transcript.Step) error {
	u, header, err := p.target(s, "http")
	if err != nil {
		return err
	}
	body, err := p.body(s, header)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, cmp.Or(s.Method, http.MethodGet), u.String(), body)
	if err != nil {
		return err
	}
	if host := header.Get("Host"); host != "" {
		req.Host = host
	}
	header.Del("Host")
	req.Header = header
	return p.fetch(req, s)
}

func (p *player) body(s *transcript.Step, header http.Header) (io.Reader, error) {
	switch {
	case s.Binary != nil:
		return bytes.NewReader(s.Binary), nil
	case s.Body.Set && s.Encoding != "":
		_, data, err := p.payload(&transcript.Step{Who: s.Who, Msg: s.Body, Encoding: s.Encoding})
		return bytes.NewReader(data), err
	case s.Body.Set:
		v, err := p.render(s.Who, s.Body.V)
		if err != nil {
			return nil, err
		}
		data, err := transcript.EncodeJSON(v)
		if header.Get("Content-Type") == "" {
			header.Set("Content-Type", "application/json")
		}
		return strings.NewReader(string(data)), err
	case s.Text.Set:
		v, err := p.render(s.Who, s.Text.V)
		if err != nil {
			return nil, err
		}
		return strings.NewReader(transcript.Stringify(v)), nil
	}
	return http.NoBody, nil
}
