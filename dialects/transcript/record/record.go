// Package record builds transcripts from the traffic between clients and a server. It replaces secrets, IDs,
// addresses and chat texts, so that the result can be shared and replayed.
package record

import (
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

const (
	maxRecorded   = 64 << 20               // bytes that a transcript holds in memory
	minPause      = time.Second            // a gap of this length before an action becomes a wait step
	longDelay     = 5 * time.Second        // a gap of this length before a server's frame extends its timeout
	groupCloseGap = 100 * time.Millisecond // maximum gap between clients that disconnect as a group
)

// A Transcriber builds a script from the traffic between clients and a server. Its input comes from a Proxy or a
// Feed, or it is used as a dialects.Tap. Its methods may be called from any goroutine.
type Transcriber struct {
	mu      sync.Mutex
	dialect string
	to      sink
	d       *generalizer
	codecs  map[string]transcript.Codec
	start   time.Time
	last    time.Time // time of the last step
	left    time.Time // time of the last client close, if no client has acted since
	going   int       // number of clients that closed in that group
	ended   bool
	err     error
	broken  chan struct{} // closed on the first error
	names   map[dialects.ConnID]string
	count   int // connections so far
	next    dialects.ConnID
	parts   int
	steps   int
	marked  int // number of steps before the sink's mark
	trouble func(error)

	now        func() time.Time
	omitBinary bool // omit binary data that no codec decodes
	undecoded  int  // binary messages recorded although no codec decodes them
	verbatim   bool
	hidesVotes bool
	signalling bool // a step with signalling was recorded
}

// sink stores the steps of a transcript.
type sink interface {
	step(s *transcript.Step) error
	// mark saves the current position; cut discards the steps written since.
	mark()
	cut() error
}

// NewTranscriber starts an in-memory transcript. The dialect and title go into the script's header.
func NewTranscriber(dialect, title string) *Transcriber {
	return newTranscriber(&memorySink{script: transcript.Script{Header: header(dialect, title)}}, dialect)
}

func header(dialect, title string) transcript.Header {
	return transcript.Header{Version: transcript.Version, Dialect: dialect, Title: title, Needs: []string{}}
}

func newTranscriber(to sink, dialect string) *Transcriber {
	now := time.Now()
	g := newGeneralizer(dialect)
	return &Transcriber{
		dialect: dialect, to: to, d: g, start: now, now: time.Now, names: map[dialects.ConnID]string{}, broken: make(chan struct{}),
		omitBinary: g.quirks.OmitsBinary(),
	}
}

// ToFile starts a transcript that writes each step to a file immediately, so the file is a valid transcript at
// all times. Close stops it.
func ToFile(f File, dialect, title string) (*Transcriber, error) {
	sink := &fileSink{to: f}
	h := header(dialect, title)
	if err := sink.line(h); err != nil {
		return nil, err
	}
	return newTranscriber(sink, dialect), nil
}

// Reveal registers a function that receives every secret which the script replaces with a placeholder. Call it
// before anything is recorded.
func (r *Transcriber) Reveal(f func(name, value string)) { r.d.reveal = f }

// Decode sets the codecs with which binary frames are decoded for recording. Each such step names its encoding.
func (r *Transcriber) Decode(codecs map[string]transcript.Codec) { r.codecs = codecs }

// Trouble registers a function that receives connection errors between the recorder and the server.
func (r *Transcriber) Trouble(f func(error)) { r.trouble = f }

// Script returns the script of an in-memory transcript, or nil for a transcript to a file.
func (r *Transcriber) Script() *transcript.Script {
	r.mu.Lock()
	defer r.mu.Unlock()
	ms, ok := r.to.(*memorySink)
	if !ok {
		return nil
	}
	s := ms.script
	end := len(s.Steps)
	if r.going > 1 {
		end = ms.at
	}
	s.Steps = slices.Clone(s.Steps[:end])
	return &s
}

// Close ends the transcript. Later traffic is still forwarded but not recorded. It returns the first write error.
func (r *Transcriber) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended && r.going > 1 && r.err == nil {
		r.err = r.to.cut()
		r.steps, r.going = r.marked, 0
	}
	r.ended = true
	return r.err
}

// Broken returns a channel that is closed when recording fails because the file cannot be written. Close returns
// the error.
func (r *Transcriber) Broken() <-chan struct{} { return r.broken }

// Lost returns the number of steps dropped because an in-memory transcript was full.
func (r *Transcriber) Lost() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ms, ok := r.to.(*memorySink); ok {
		return ms.lost
	}
	return 0
}

// Steps returns how many steps were recorded.
func (r *Transcriber) Steps() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.steps
}

// Parts returns the number of web page assets that were omitted, such as style sheets, scripts and images.
func (r *Transcriber) Parts() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.parts
}

// add writes a step, preceded by the declarations it needs. fill, if not nil, completes the step, or returns false
// to drop it.
func (r *Transcriber) add(server bool, s transcript.Step, fill func(g *generalizer, s *transcript.Step) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now() // under the lock, so that "t" never decreases
	if r.ended || r.err != nil {
		return
	}
	r.d.at, r.d.who = now, s.Who
	if fill != nil && !fill(r.d, &s) {
		return
	}
	if r.hidesVotes {
		hideVotesBelow(s.Msg.V, server)
	}
	r.trackGroupClose(server, s.Do == "close", now)
	if gap := now.Sub(r.last); !r.last.IsZero() {
		if server && gap >= longDelay {
			s.Within = max(s.Within, transcript.Duration(2*gap.Round(time.Second)))
		} else if !server && gap >= minPause {
			r.d.before = append([]transcript.Step{{Do: "wait", For: transcript.Duration(gap.Round(minPause / 10))}}, r.d.before...)
		}
	}
	r.last, r.signalling = now, r.signalling || transcript.IsSignalling(r.dialect, &s)
	t := math.Max(0.001, math.Round(float64(now.Sub(r.start).Microseconds()))/1000)
	for _, one := range append(r.d.before, s) {
		one.T = t
		if r.err = r.to.step(&one); r.err != nil {
			close(r.broken)
			break
		}
		r.steps++
	}
	r.d.before = nil
}

// trackGroupClose marks the position at which clients start to disconnect as a group. If no client acts
// afterwards, the transcript is cut there, because it is a race which of them is still notified that the others
// left.
func (r *Transcriber) trackGroupClose(server, leaves bool, now time.Time) {
	switch {
	case server:
	case !leaves:
		r.going = 0
	case r.going == 0 || now.Sub(r.left) >= groupCloseGap:
		r.to.mark()
		r.marked = r.steps
		r.left, r.going = now, 1
	default:
		r.left = now
		r.going++
	}
}

// name returns a connection's name in the script: a, b, … z, c26, c27.
func (r *Transcriber) name(id dialects.ConnID) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n, ok := r.names[id]; ok {
		return n
	}
	n := "c" + strconv.Itoa(r.count)
	if r.count < 26 {
		n = string(rune('a' + r.count))
	}
	r.count++
	r.names[id] = n
	return n
}

// Frame records a frame, as binary if it is not valid UTF-8. It implements dialects.Tap. A connection seen for the
// first time is recorded as having dialled "/".
func (r *Transcriber) Frame(id dialects.ConnID, dir dialects.Direction, data []byte) {
	r.mu.Lock()
	_, known := r.names[id]
	r.mu.Unlock()
	if !known {
		r.opened(id, &http.Request{URL: &url.URL{Path: "/"}}, 0, "")
	}
	r.frame(id, dir == dialects.Out, !utf8.Valid(data), data)
}

func (r *Transcriber) frame(id dialects.ConnID, server, binary bool, data []byte) {
	s := transcript.Step{Who: r.name(id), Dir: ">"}
	if r.viewFrame(s.Who, server, binary, data) {
		return
	}
	if server {
		s.Dir = "<"
	}
	r.add(server, s, func(g *generalizer, s *transcript.Step) bool {
		v, err := transcript.DecodeJSON(data)
		if binary {
			v, s.Encoding, err = r.decodeBinary(s.Who, server, data)
		}
		switch {
		case err == nil:
			return g.fillMessageStep(s, server, v)
		case binary:
			r.recordBinary(s, data)
		default:
			s.Text = transcript.Value{Set: true, V: g.text(string(data), server)}
		}
		return true
	})
}

// newConn returns an ID for a connection that the transcriber's proxy accepted.
func (r *Transcriber) newConn() dialects.ConnID {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next++
	return r.next
}

// opened records that a client connects. A non-zero status means that it was refused; req is nil for plain TCP.
func (r *Transcriber) opened(id dialects.ConnID, req *http.Request, status int, note string) {
	req = r.decodeQuery(req)
	r.add(false, transcript.Step{Who: r.name(id), Do: "dial", Note: note}, func(g *generalizer, s *transcript.Step) bool {
		if g.meeting != nil {
			g.meeting.completeDial(s)
		}
		if req == nil {
			s.Transport = transcript.OverTCP
			return true
		}
		if r.usesViews() {
			s.Encoding, g.client(s.Who).view = viewEncoding, lkview.New(req.URL.Query())
			g.declareToken(req, status)
		}
		g.recordTarget(s, req)
		for _, p := range websocket.Subprotocols(req) {
			s.Subprotocols = append(s.Subprotocols, g.subprotocol(p))
		}
		if status != 0 {
			s.Expect = &transcript.Expect{Status: status}
		}
		return true
	})
	if status != 0 {
		r.deleteConn(id)
		return
	}
	for _, s := range r.d.quirks.Ground() {
		r.add(false, transcript.Step{Who: r.name(id), Do: "ignore", Msg: transcript.Value{Set: true, V: s}}, nil)
	}
	if reply := r.d.quirks.Reply(); reply != nil {
		r.add(false, transcript.Step{Who: r.name(id), Do: "answer", To: transcript.Value{Set: true, V: reply.To}, Msg: transcript.Value{Set: true, V: reply.Msg}}, nil)
	}
}

// deleteConn drops the name and state of a connection.
func (r *Transcriber) deleteConn(id dialects.ConnID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.d.clients, r.names[id])
	delete(r.names, id)
}

func (r *Transcriber) closed(id dialects.ConnID, server bool, code int) {
	step := transcript.Step{Who: r.name(id), Do: "close", Code: code}
	switch {
	case r.hasLeft(step.Who):
		step.Code, server = 0, false
	case server:
		step.Do = "closed"
	case code == 1005 || code == 1006: // reserved codes that are never sent
		step.Code, step.Abrupt = 0, true
	}
	r.add(server, step, nil)
	r.deleteConn(id)
}

func (r *Transcriber) request(req *http.Request, body []byte, resp *http.Response, answer []byte) {
	if isPageAsset(req, resp, answer) {
		r.mu.Lock()
		r.parts++
		r.mu.Unlock()
		return
	}
	if isProtobuf(req.Header) {
		req, body, answer = r.callAsJSON(req, body, answer)
	}
	req = r.decodeQuery(req)
	r.add(false, transcript.Step{Do: "http", Method: req.Method}, func(g *generalizer, s *transcript.Step) bool {
		if r.usesViews() {
			g.declareToken(req, resp.StatusCode)
		}
		g.recordTarget(s, req)
		s.Expect = &transcript.Expect{Status: resp.StatusCode, Headers: map[string]transcript.Value{}}
		r.recordRequestBody(g, s, req.Header.Get("Content-Type"), body)
		for _, k := range []string{"Set-Cookie", "Location"} {
			if v := resp.Header.Get(k); v != "" {
				s.Expect.Headers[k] = transcript.Value{Set: true, V: g.responseHeaderPattern(k, v)}
			}
		}
		r.recordResponseBody(g, s, answer)
		return true
	})
}

// recordResponseBody records the body of a server's HTTP response.
func (r *Transcriber) recordResponseBody(g *generalizer, s *transcript.Step, answer []byte) {
	switch v, err := transcript.DecodeResponseBody(r.codecs, "", answer); {
	case err != nil && !utf8.Valid(answer):
		s.Expect.Body = transcript.Value{Set: true, V: transcript.Digest(answer)}
	case err == nil:
		if r.usesViews() && lkview.IsCall(s.Path) {
			v, s.Expect.Reduced = lkview.Response(s.Path, v), true
		}
		s.Expect.Body = transcript.Value{Set: true, V: g.serverPattern(nil, g.hideChat(v, true))}
	case r.usesViews() && s.Expect.Status >= http.StatusBadRequest:
		// LiveKit's clients act on the status, and the text of a refusal may quote the token.
	case len(answer) > 0:
		s.Expect.Text = transcript.Value{Set: true, V: g.text(string(answer), true)}
	}
}

// recordRequestBody records the body of a client's HTTP request.
func (r *Transcriber) recordRequestBody(g *generalizer, s *transcript.Step, kind string, body []byte) {
	v, err := transcript.DecodeJSON(body)
	if err != nil && !utf8.Valid(body) {
		v, s.Encoding, err = r.decodeBinary("", false, body)
	}
	form, formErr := url.ParseQuery(string(body))
	switch {
	case len(body) == 0:
	case err == nil:
		s.Body = transcript.Value{Set: true, V: g.clientTemplate(nil, g.hideChat(v, false))}
	case strings.HasPrefix(kind, "application/x-www-form-urlencoded") && formErr == nil:
		fields := map[string]any{}
		for k, v := range form {
			fields[k] = g.clientValue([]string{k}, v[0])
		}
		s.Text = transcript.Value{Set: true, V: transcript.MatcherOf("$form", fields)}
	case utf8.Valid(body):
		s.Text = transcript.Value{Set: true, V: g.text(string(body), false)}
	default:
		r.recordBinary(s, body)
	}
}

// File is where a transcript is written.
type File interface {
	io.WriteSeeker
	Truncate(size int64) error
}
