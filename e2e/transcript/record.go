package transcript

import (
	"bytes"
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
)

const (
	maxRecorded = 64 << 20               // bytes that a recording holds in memory
	pause       = 5 * time.Second        // gaps of this length are kept
	together    = 100 * time.Millisecond // between clients that go with one another
)

// A Recording makes a script of what clients and a server say to each other, step by
// step. It is fed by a Proxy, by a Feed, or as a dialects.Tap. Its methods may be called
// from any goroutine.
type Recording struct {
	mu      sync.Mutex
	to      sink
	d       *distiller
	codecs  map[string]Codec
	start   time.Time
	last    time.Time // when something was said
	left    time.Time // when the last client went, if nobody has said anything since
	going   int       // how many have gone with it
	ended   bool
	err     error
	broken  chan struct{} // closed with the first error
	names   map[dialects.ConnID]string
	count   int // connections so far
	next    dialects.ConnID
	parts   int
	steps   int
	marked  int // steps before those that may be cut
	trouble func(error)

	now        func() time.Time
	omitBinary bool // binary data that no codec reads is left out
	undecoded  int  // binary messages that are recorded although no codec reads them
}

// sink takes the steps of a recording.
type sink interface {
	step(s *Step) error
	// mark remembers where the next step goes; cut drops what came since.
	mark()
	cut() error
}

// NewRecording begins a recording that is held in memory. Dialect and title go into the
// header of its script.
func NewRecording(dialect, title string) *Recording {
	return newRecording(&held{script: Script{Header: header(dialect, title)}}, dialect)
}

func header(dialect, title string) Header {
	return Header{Version: Version, Dialect: dialect, Title: title, Needs: []string{}}
}

func newRecording(to sink, dialect string) *Recording {
	now := time.Now()
	d := newDistiller(dialect)
	return &Recording{
		to: to, d: d, start: now, now: time.Now, names: map[dialects.ConnID]string{}, broken: make(chan struct{}),
		omitBinary: d.habits.OmitsBinary(),
	}
}

// RecordTo begins a recording whose steps are written to a file as they come, so that it is a
// transcript at any moment. Close ends it.
func RecordTo(f File, dialect, title string) (*Recording, error) {
	w := &written{to: f}
	h := header(dialect, title)
	if err := w.line(h); err != nil {
		return nil, err
	}
	return newRecording(w, dialect), nil
}

// Reveal has a function told every secret that the script has a name for in its place. It is
// called before anything is recorded.
func (r *Recording) Reveal(f func(name, value string)) { r.d.reveal = f }

// Decode has binary frames recorded as what they say. The name of an encoding stands in the
// step.
func (r *Recording) Decode(codecs map[string]Codec) { r.codecs = codecs }

// Trouble has a function told what goes wrong between the recorder and the server.
func (r *Recording) Trouble(f func(error)) { r.trouble = f }

// Script returns what was recorded in memory.
func (r *Recording) Script() *Script {
	r.mu.Lock()
	defer r.mu.Unlock()
	h, ok := r.to.(*held)
	if !ok {
		return nil
	}
	s := h.script
	end := len(s.Steps)
	if r.going > 1 {
		end = h.at
	}
	s.Steps = slices.Clone(s.Steps[:end])
	return &s
}

// Close ends a recording. What clients and the server say after that is passed on, and not
// recorded. It returns what went wrong when it was written.
func (r *Recording) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended && r.going > 1 && r.err == nil {
		r.err = r.to.cut()
		r.steps = r.marked
	}
	r.ended = true
	return r.err
}

// Broken is closed when nothing can be recorded any more, because the file cannot be
// written; Close says why.
func (r *Recording) Broken() <-chan struct{} { return r.broken }

// Lost returns how much was not recorded because a recording in memory is full.
func (r *Recording) Lost() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if h, ok := r.to.(*held); ok {
		return h.lost
	}
	return 0
}

// Steps returns how many steps were recorded.
func (r *Recording) Steps() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.steps
}

// Parts returns how many parts of web pages were left out: styles, programs, pictures.
func (r *Recording) Parts() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.parts
}

// add writes a step, with what has to be declared before it. Make fills it in.
func (r *Recording) add(server bool, s Step, fill func(d *distiller, s *Step) bool) {
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended || r.err != nil {
		return
	}
	r.d.at, r.d.who = now, s.Who
	if !fill(r.d, &s) {
		return
	}
	r.curtain(server, s.kind() == "close", now)
	if gap := now.Sub(r.last); gap >= pause && !r.last.IsZero() {
		if server {
			s.Within = Duration(2 * gap.Round(time.Second))
		} else {
			r.d.before = append([]Step{{Do: "wait", For: Duration(gap.Round(time.Second))}}, r.d.before...)
		}
	}
	r.last = now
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

// curtain remembers where clients begin to go together. If nobody says anything after that,
// the recording ends there: who of them is still told that the others go is a matter of luck.
func (r *Recording) curtain(server, leaves bool, now time.Time) {
	switch {
	case server:
	case !leaves:
		r.going = 0
	case r.going == 0 || now.Sub(r.left) >= together:
		r.to.mark()
		r.marked = r.steps
		r.left, r.going = now, 1
	default:
		r.left = now
		r.going++
	}
}

// name returns what a connection is called in the script: a, b, … z, c26, c27.
func (r *Recording) name(id dialects.ConnID) string {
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

// Frame records a frame: a binary one if it is not UTF-8. It implements
// dialects.Tap; a connection that was not recorded before is taken to have been
// opened at the root.
func (r *Recording) Frame(id dialects.ConnID, dir dialects.Direction, data []byte) {
	r.mu.Lock()
	_, known := r.names[id]
	r.mu.Unlock()
	if !known {
		r.opened(id, &http.Request{URL: &url.URL{Path: "/"}}, 0, "")
	}
	kind := websocket.TextMessage
	if !utf8.Valid(data) {
		kind = websocket.BinaryMessage
	}
	r.frame(id, dir == dialects.Out, kind, data)
}

func (r *Recording) frame(id dialects.ConnID, server bool, kind int, data []byte) {
	s := Step{Who: r.name(id), Dir: ">"}
	if server {
		s.Dir = "<"
	}
	r.add(server, s, func(d *distiller, s *Step) bool {
		v, err := decode(data)
		if kind == websocket.BinaryMessage {
			v, s.Encoding, err = r.decoded(s.Who, server, data)
		}
		switch {
		case err == nil:
			return d.message(s, server, v)
		case kind == websocket.BinaryMessage:
			r.binary(s, data)
		default:
			s.Text = Value{true, d.text(string(data), server)}
		}
		return true
	})
}

// newConn returns the id of a connection that the recording makes itself.
func (r *Recording) newConn() dialects.ConnID {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next++
	return r.next
}

// opened records that a client connects. A status says that it was refused; req is nil for plain TCP.
func (r *Recording) opened(id dialects.ConnID, req *http.Request, status int, note string) {
	r.add(false, Step{Who: r.name(id), Do: "dial", Note: note}, func(d *distiller, s *Step) bool {
		if req == nil {
			s.Transport = overTCP
			return true
		}
		d.address(s, req)
		for _, p := range websocket.Subprotocols(req) {
			s.Subprotocols = append(s.Subprotocols, d.subprotocol(p))
		}
		if status != 0 {
			s.Expect = &Expect{Status: status}
		}
		return true
	})
	if status != 0 {
		r.forget(id)
		return
	}
	for _, s := range r.d.habits.Ground() {
		r.add(false, Step{Who: r.name(id)}, func(_ *distiller, step *Step) bool {
			step.Do, step.To, step.Msg = "ignore", Value{}, Value{true, s}
			return true
		})
	}
	if reply := r.d.habits.Reply(); reply != nil {
		r.add(false, Step{Who: r.name(id), Do: "answer", To: Value{true, reply.To}, Msg: Value{true, reply.Msg}}, func(*distiller, *Step) bool { return true })
	}
}

// forget ends the name of a connection.
func (r *Recording) forget(id dialects.ConnID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.d.people, r.names[id])
	delete(r.names, id)
}

func (r *Recording) closed(id dialects.ConnID, server bool, code int) {
	step := Step{Who: r.name(id), Do: "close", Code: code}
	switch {
	case server:
		step.Do = "closed"
	case code == 1005 || code == 1006: // they are never sent
		step.Code, step.Abrupt = 0, true
	}
	r.add(server, step, func(*distiller, *Step) bool { return true })
	r.forget(id)
}

func (r *Recording) request(req *http.Request, body []byte, resp *http.Response, answer []byte) {
	if isPart(req, resp, answer) {
		r.mu.Lock()
		r.parts++
		r.mu.Unlock()
		return
	}
	if isProtobuf(req.Header) {
		req, body, answer = r.callAsJSON(req, body, answer)
	}
	r.add(false, Step{Do: "http", Method: req.Method}, func(d *distiller, s *Step) bool {
		d.address(s, req)
		s.Expect = &Expect{Status: resp.StatusCode, Headers: map[string]Value{}}
		r.body(d, s, req.Header.Get("Content-Type"), body)
		for _, k := range []string{"Set-Cookie", "Location"} {
			if v := resp.Header.Get(k); v != "" {
				s.Expect.Headers[k] = Value{true, d.answerHeader(k, v)}
			}
		}
		switch v, err := answerBody(r.codecs, "", answer); {
		case err != nil && !utf8.Valid(answer):
			s.Expect.Body = Value{true, digest(answer)}
		case err == nil:
			s.Expect.Body = Value{true, d.heard(nil, v)}
		case len(answer) > 0:
			s.Expect.Text = Value{true, d.text(string(answer), true)}
		}
		return true
	})
}

// body records what a client sends in a request.
func (r *Recording) body(d *distiller, s *Step, kind string, body []byte) {
	v, err := decode(body)
	if err != nil && !utf8.Valid(body) {
		v, s.Encoding, err = r.decoded("", false, body)
	}
	form, formErr := url.ParseQuery(string(body))
	switch {
	case len(body) == 0:
	case err == nil:
		s.Body = Value{true, d.sent(nil, v)}
	case strings.HasPrefix(kind, "application/x-www-form-urlencoded") && formErr == nil:
		fields := map[string]any{}
		for k, v := range form {
			fields[k] = d.sentValue([]string{k}, v[0])
		}
		s.Text = Value{true, matcherOf("$form", fields)}
	case utf8.Valid(body):
		s.Text = Value{true, d.text(string(body), false)}
	default:
		r.binary(s, body)
	}
}

// isPart reports whether an answer is a part of a web page, which is no protocol.
func isPart(req *http.Request, resp *http.Response, answer []byte) bool {
	if req.Method != http.MethodGet && req.Method != http.MethodHead || resp.StatusCode >= 400 {
		return false
	}
	if strings.Contains(req.URL.Path, "/lobby/") { // what our own page asks about the node that it is of
		return true
	}
	kind := resp.Header.Get("Content-Type")
	for _, part := range []string{"text/css", "javascript", "image/", "font/", "audio/", "video/", "wasm", "manifest"} {
		if strings.Contains(kind, part) {
			return true
		}
	}
	begin := bytes.ToLower(bytes.TrimSpace(answer[:min(len(answer), 200)]))
	return bytes.HasPrefix(begin, []byte("<!doctype html")) || bytes.HasPrefix(begin, []byte("<html"))
}

// File is where a recording is written.
type File interface {
	io.WriteSeeker
	Truncate(size int64) error
}
