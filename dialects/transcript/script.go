package transcript

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/config/textfile"
)

// Limits that Read enforces.
const (
	MaxLine  = 32 << 20 // bytes of a line
	MaxSteps = 250_000  // steps of a script
)

// Version is the version of the format, the value of "transcript" in a header.
const Version = 1

// OverTCP is the "transport" of a dial step that opens no WebSocket.
const OverTCP = "tcp"

// Script is a transcript that was read and checked.
type Script struct {
	Header
	Steps []Step
}

// Header is the first line of a transcript.
type Header struct {
	Version int      `json:"transcript"`
	Dialect string   `json:"dialect"`
	Title   string   `json:"title"`
	Needs   []string `json:"needs"` // capabilities that the world must have: "media", "nodes"
	// Learned is the number of times Learn played the script against its original server. If it is not 0, the
	// order of frames is checked too, except for frames marked "free".
	Learned int `json:"learned,omitempty"`
	// Idle lists negotiated media that need not arrive, such as a muted microphone: "CLIENT/PEER/audio" or
	// "CLIENT/PEER/video", where PEER is the "name" of the receiving client's $sdp.
	Idle []string `json:"idle,omitempty"`
	// Room and Credentials are what the transcript of a meeting needs on the server.
	Room        *Room        `json:"room,omitempty"`
	Credentials []Credential `json:"credentials,omitempty"`
}

// Step is one line after the header. Do and Dir determine which fields are valid; Read rejects the others.
type Step struct {
	Line int     `json:"-"` // in the file, from 1
	Who  string  `json:"who,omitempty"`
	Do   string  `json:"do,omitempty"`
	Dir  string  `json:"dir,omitempty"`
	T    float64 `json:"t,omitempty"` // milliseconds since the start of the transcript; 0 in handwritten steps
	Note string  `json:"note,omitempty"`

	Msg      Value    `json:"msg,omitzero"`
	Text     Value    `json:"text,omitzero"`
	Binary   []byte   `json:"binary,omitempty"`
	AnyOrder []Value  `json:"any_order,omitempty"`
	Repeat   int      `json:"repeat,omitempty"`
	Within   Duration `json:"within,omitempty"`
	For      Duration `json:"for,omitempty"`
	Free     bool     `json:"free,omitempty"` // the frame may arrive at any position on its connection
	To       Value    `json:"to,omitzero"`
	As       string   `json:"as,omitempty"`
	Like     string   `json:"like,omitempty"`
	Encoding string   `json:"encoding,omitempty"` // of a message that is binary on the wire: "ber"

	Method       string            `json:"method,omitempty"`
	Path         string            `json:"path,omitempty"`
	Query        map[string]string `json:"query,omitempty"`
	Host         string            `json:"host,omitempty"`
	Headers      map[string]string `json:"headers,omitempty"`
	Body         Value             `json:"body,omitzero"`
	Expect       *Expect           `json:"expect,omitempty"`
	Subprotocols []string          `json:"subprotocols,omitempty"`
	Protocol     string            `json:"protocol,omitempty"`
	Transport    string            `json:"transport,omitempty"` // "tcp"; empty: a WebSocket

	Code   int   `json:"code,omitempty"`
	Reason Value `json:"reason,omitzero"`
	Abrupt bool  `json:"abrupt,omitempty"`

	Publish string   `json:"publish,omitempty"` // defined by the Stage, such as "camera" or "silence"
	Hears   []string `json:"hears,omitempty"`
	Sees    []string `json:"sees,omitempty"`
	Silent  []string `json:"silent,omitempty"`
	Hangs   string   `json:"hangs_up,omitempty"` // name of a peer connection to close

	Track    string `json:"track,omitempty"`    // ID of the LiveKit track that Publish refers to
	Receives string `json:"receives,omitempty"` // sid of a LiveKit track whose packets must arrive

	Cut   []string `json:"cut,omitempty"`
	Heal  bool     `json:"heal,omitempty"`
	Stop  string   `json:"stop,omitempty"`
	Drain string   `json:"drain,omitempty"`

	Dialect string `json:"dialect,omitempty"` // of a client of a meeting
	Resumes string `json:"resumes,omitempty"` // the earlier client whose devices and peer connections this one has
	Channel string `json:"channel,omitempty"` // name of the peer connection whose data channel carries the message
}

// Expect describes the required HTTP response.
type Expect struct {
	Status  int              `json:"status,omitempty"` // 0: any
	Headers map[string]Value `json:"headers,omitempty"`
	Body    Value            `json:"body,omitzero"` // pattern for the decoded JSON body
	Text    Value            `json:"text,omitzero"` // pattern for the body as text
	// Reduced compares Body with the fields that lkview.Response selects.
	Reduced bool `json:"reduced,omitempty"`
}

// Value is a JSON value that may be absent. Numbers are json.Number.
type Value struct {
	Set bool
	V   any
}

// IsZero reports whether the value is absent.
func (v Value) IsZero() bool { return !v.Set }

// UnmarshalJSON implements json.Unmarshaler.
func (v *Value) UnmarshalJSON(data []byte) error {
	x, err := DecodeJSON(data)
	*v = Value{Set: err == nil, V: x}
	return err
}

// MarshalJSON implements json.Marshaler. The members that say what a message is come first.
func (v Value) MarshalJSON() ([]byte, error) { return encodeOrdered(v.V) }

// Duration is a time.Duration that is written like "1m30s".
type Duration time.Duration

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. Negative durations are
// refused.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	if err == nil && v < 0 {
		err = errors.New("negative duration")
	}
	*d = Duration(v)
	return err
}

// StepKind returns a step's Do, or "send" or "hear" for a frame. It returns "" if Do and Dir conflict.
func StepKind(s *Step) string {
	switch {
	case s.Do == "" && s.Dir == ">":
		return "send"
	case s.Do == "" && s.Dir == "<":
		return "hear"
	case s.Dir == "" && s.Do != "send" && s.Do != "hear":
		return s.Do
	}
	return ""
}

// IsSignalling reports whether a step is a frame, a connection that the server refuses, or a call of asn, whose
// messages may also travel as HTTP requests.
func IsSignalling(dialect string, s *Step) bool {
	return s.Dir != "" || s.Do == "dial" && s.Expect != nil || dialect == "asn" && s.Method == http.MethodPost
}

// fields are the keys that a step of each kind may have beside "t" and "note".
// The first ones, up to the "|", are mandatory.
var fields = map[string]string{
	"dial":    "who do | path query host headers subprotocols protocol expect transport encoding dialect resumes",
	"close":   "who do | code abrupt",
	"closed":  "who do | code reason within",
	"send":    "who dir | msg text binary repeat encoding channel",
	"hear":    "who dir | msg text binary any_order within free encoding",
	"nothing": "who do | for",
	"ignore":  "who do | msg",
	"answer":  "who do to msg",
	"stall":   "who do",
	"http":    "do path | who method query host headers body text binary expect encoding",
	"wait":    "do for",
	"fresh":   "do as like",
	"let":     "do as like",
	"secret":  "do as",
	"token":   "do as msg",
	"media":   "who do | publish hears sees silent hangs_up track receives within",
	"node":    "do | cut heal stop drain",

	"incomplete": "do",
}

// Read parses and validates a transcript, so that any later failure in a replay is caused by the server. Errors
// include the line number.
func Read(r io.Reader) (*Script, error) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, MaxLine+len("\r\n"))
	s := new(Script)
	at := 0
	for lines.Scan() {
		at++
		line := bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff")))
		if len(line) == 0 {
			continue
		}
		if err := s.add(at, line); err != nil {
			return nil, fmt.Errorf("line %d: %w", at, err)
		}
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) {
		return nil, fmt.Errorf("line %d: %w", at+1, textfile.LongLine(MaxLine))
	} else if err != nil {
		return nil, fmt.Errorf("line %d: %w", at+1, err)
	}
	if s.Version == 0 {
		return nil, errors.New("line 1: missing header")
	}
	return s, nil
}

func (s *Script) add(at int, line []byte) error {
	if s.Version == 0 {
		if err := decodeStrict(line, &s.Header); err != nil {
			return fmt.Errorf("header: %w", err)
		}
		if s.Version != Version {
			return fmt.Errorf("header: transcript version %d, want %d", s.Version, Version)
		}
		return nil
	}
	if len(s.Steps) == MaxSteps {
		return fmt.Errorf("more than %d steps", MaxSteps)
	}
	step := Step{Line: at}
	if err := decodeStrict(line, &step); err != nil {
		return err
	}
	if err := step.check(line); err != nil {
		return err
	}
	s.Steps = append(s.Steps, step)
	return nil
}

// check validates the syntax of a step.
func (s *Step) check(line []byte) error {
	allowed, ok := fields[StepKind(s)]
	if !ok {
		return fmt.Errorf("unknown step: do %q, dir %q%s", s.Do, s.Dir, suggestStep(s.Do))
	}
	var keys map[string]json.RawMessage
	if err := json.Unmarshal(line, &keys); err != nil {
		return err
	}
	must, may, _ := strings.Cut(allowed, "|")
	for k := range strings.FieldsSeq(must) {
		switch string(keys[k]) {
		case "", "null", `""`, `"0s"`:
			return fmt.Errorf("%s step requires %q", StepKind(s), k)
		}
		delete(keys, k)
	}
	for k := range keys {
		if k != "t" && k != "note" && !slices.Contains(strings.Fields(may), k) {
			return fmt.Errorf("%s step does not allow %q%s", StepKind(s), k, textfile.DidYouMean(k, strings.Fields(may)))
		}
	}
	if StepKind(s) == "send" || StepKind(s) == "hear" {
		if n := s.payloads(); n != 1 {
			return fmt.Errorf("a frame step needs exactly one of msg, text, binary and any_order, but has %d", n)
		}
	}
	return s.checkValues()
}

func (s *Step) payloads() (n int) {
	for _, has := range []bool{s.Msg.Set, s.Text.Set, len(s.Binary) > 0, len(s.AnyOrder) > 0} {
		if has {
			n++
		}
	}
	return n
}

// checkValues finds unknown matchers, bad regular expressions and the like.
func (s *Step) checkValues() error {
	if s.Transport != "" && s.Transport != OverTCP {
		return fmt.Errorf("unknown transport %q; the only valid value is %q", s.Transport, OverTCP)
	}
	check := checkPattern
	if StepKind(s) == "send" || StepKind(s) == "token" {
		check = checkSent
	}
	values := append([]Value{s.Msg, s.Text, s.Reason}, s.AnyOrder...)
	if StepKind(s) == "answer" {
		values = []Value{s.To}
		if err := checkSent(s.Msg.V); err != nil {
			return err
		}
	}
	if StepKind(s) == "http" {
		values = []Value{}
		if err := errors.Join(checkSent(s.Body.V), checkSent(s.Text.V)); err != nil {
			return err
		}
	}
	if s.Expect != nil {
		values = append(values, s.Expect.Body, s.Expect.Text)
		for _, h := range s.Expect.Headers {
			values = append(values, h)
		}
	}
	for _, v := range values {
		if err := check(v.V); err != nil {
			return err
		}
	}
	return nil
}

// decodeStrict decodes one JSON value and rejects unknown keys and trailing data.
func decodeStrict(data []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return explainJSONError(err, into)
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("unexpected text after the JSON value")
	}
	return nil
}

// Write writes the script in the format that Read parses.
func (s *Script) Write(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	if err := e.Encode(s.Header); err != nil {
		return err
	}
	for i := range s.Steps {
		if err := e.Encode(&s.Steps[i]); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}

// Clone returns a copy whose line numbers are those of the file that Write produces.
func Clone(s *Script) (*Script, error) {
	var b bytes.Buffer
	if err := s.Write(&b); err != nil {
		return nil, err
	}
	return Read(&b)
}
