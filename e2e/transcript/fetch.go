package transcript

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gorilla/websocket"
)

// fetch sends a request and compares the response. Redirects are not followed.
func (p *player) fetch(req *http.Request, s *Step) error {
	want := s.Expect
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return p.world.Dial(ctx) },
	}
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return failf("%s %s: %v", req.Method, req.URL.RequestURI(), err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, readLimit))
	if err != nil {
		return failf("%s %s: %v", req.Method, req.URL.RequestURI(), err)
	}
	if want == nil {
		return nil
	}
	body, err := decodeResponseBody(p.codecs, s.Who, data)
	if err != nil && !utf8.Valid(data) {
		body, err = digest(data), nil
	}
	if p.fetched != nil {
		if err == nil && !want.Text.Set {
			p.fetched(s, body)
		} else {
			p.fetched(s, string(data))
		}
	}
	if diffs := p.compare(resp, data, Value{err == nil, body}, want); len(diffs) > 0 {
		return &Failure{
			What:        fmt.Sprintf("%s %s: unexpected response: %s", req.Method, req.URL.RequestURI(), resp.Status),
			Differences: diffs,
			Frames:      []string{shorten(string(data))},
		}
	}
	return nil
}

func (p *player) compare(resp *http.Response, data []byte, body Value, want *Expect) []Difference {
	var diffs []Difference
	if want.Status != 0 && want.Status != resp.StatusCode {
		diffs = append(diffs, Difference{"status", fmt.Sprint(want.Status), fmt.Sprint(resp.StatusCode), Changed})
	}
	add := func(where string, pattern, got any) {
		for _, d := range match(pattern, got, p.vars, time.Now()) {
			d.Path = where + d.Path[1:]
			diffs = append(diffs, d)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(want.Headers)) {
		var got any = absent{}
		if v := resp.Header.Values(k); len(v) > 0 {
			got = v[0]
			for _, one := range v[1:] { // one matching value is enough
				if len(matchDryRun(want.Headers[k].V, got, p.vars, time.Now())) > 0 {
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
			return append(diffs, Difference{"body", "JSON", shorten(string(data)), Changed})
		}
		add("body", want.Body.V, body.V)
	}
	return diffs
}

// expectFrames compares the next frame with the step, or the next several for "any_order".
func (p *player) expectFrames(ctx context.Context, s *Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	var got []frame
	for range max(1, len(s.AnyOrder)) {
		f, open, err := c.next(ctx, s.Within.or(defaultWithin))
		if err != nil {
			return err
		}
		if !open {
			code, reason := c.closeCode()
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

func (p *player) compareFrames(c *conn, s *Step, got []frame) []Difference {
	f := got[0]
	switch {
	case s.Text.Set && f.kind == websocket.TextMessage:
		return match(s.Text.V, string(f.data), p.vars, f.at)
	case s.Binary != nil && f.kind == websocket.BinaryMessage:
		if string(s.Binary) != string(f.data) {
			return []Difference{{"$", fmt.Sprintf("binary %x", s.Binary), f.String(), Changed}}
		}
		return nil
	case s.Text.Set || s.Binary != nil:
		return []Difference{{"$", "a frame of the other type (text or binary)", f.String(), Changed}}
	}
	var values []any
	for _, f := range got {
		v, err := p.decode(s.Who, f)
		if err != nil {
			return []Difference{{"$", err.Error(), f.String(), Changed}}
		}
		c.collectSDP(v)
		values = append(values, v)
	}
	if s.Msg.Set {
		return match(s.Msg.V, values[0], p.vars, f.at)
	}
	patterns := make([]any, len(s.AnyOrder))
	for i, v := range s.AnyOrder {
		patterns[i] = v.V
	}
	return match(map[string]any{"$unordered": patterns}, values, p.vars, f.at)
}

// decode returns the message in a frame.
func (p *player) decode(who string, f frame) (any, error) {
	if coder, ok := p.world.(Coder); ok {
		if f.kind != websocket.BinaryMessage {
			return nil, errors.New("a binary frame")
		}
		return coder.Decode(who, f.data)
	}
	if f.kind == websocket.BinaryMessage {
		for _, name := range slices.Sorted(maps.Keys(p.codecs)) {
			if v, err := p.codecs[name].Decode(who, f.data); err == nil {
				return v, nil
			}
		}
	}
	v, err := decode(f.data)
	if err != nil || f.kind != websocket.TextMessage {
		return nil, errors.New("a text frame with JSON")
	}
	return v, nil
}

// collectSDP stores the SDP found in a message: an offer so that it can be answered, answers for the Stage.
func (c *conn) collectSDP(v any) {
	switch v := v.(type) {
	case string:
		m, err := Meaning(v)
		switch {
		case err != nil:
		case m["type"] == "offer":
			c.offer = v
		default:
			c.answers = append(c.answers, Unescape(v))
		}
	case []any:
		for _, x := range v {
			c.collectSDP(x)
		}
	case map[string]any:
		for _, x := range v {
			c.collectSDP(x)
		}
	}
}

func (p *player) http(ctx context.Context, s *Step) error {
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
	method := s.Method
	if method == "" {
		method = http.MethodGet
	}
	req, err := http.NewRequestWithContext(ctx, method, u.String(), body)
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

func (p *player) body(s *Step, header http.Header) (io.Reader, error) {
	switch {
	case s.Binary != nil:
		return bytes.NewReader(s.Binary), nil
	case s.Body.Set && s.Encoding != "":
		_, data, err := p.payload(&Step{Who: s.Who, Msg: s.Body, Encoding: s.Encoding})
		return bytes.NewReader(data), err
	case s.Body.Set:
		v, err := p.render(s.Who, s.Body.V)
		if err != nil {
			return nil, err
		}
		data, err := encode(v)
		if header.Get("Content-Type") == "" {
			header.Set("Content-Type", "application/json")
		}
		return strings.NewReader(string(data)), err
	case s.Text.Set:
		v, err := p.render(s.Who, s.Text.V)
		if err != nil {
			return nil, err
		}
		return strings.NewReader(plain(v)), nil
	}
	return http.NoBody, nil
}
