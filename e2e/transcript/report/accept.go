package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

// Accepted describes a difference that the user accepts, and the reason. An empty field matches anything.
type Accepted struct {
	Dialect string          `json:"dialect,omitempty"`
	Kind    transcript.Kind `json:"kind,omitempty"`
	Frame   string          `json:"frame,omitempty"` // * is a wildcard
	Path    string          `json:"path,omitempty"`  // path of the field; * is a wildcard
	Reason  string          `json:"reason"`
	used    bool
}

// ReadAccepted reads accepted differences from a sequence of JSON objects.
func ReadAccepted(r io.Reader) ([]Accepted, error) {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	var all []Accepted
	for {
		var a Accepted
		err := d.Decode(&a)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err == nil && strings.TrimSpace(a.Reason) == "" {
			err = errors.New(`"reason" is required`)
		}
		if err != nil {
			return nil, fmt.Errorf("accepted difference %d: %w", len(all)+1, err)
		}
		all = append(all, a)
	}
}

// Accepts applies accepted differences to concurrent replays.
type Accepts struct {
	mu  sync.Mutex
	all []Accepted
}

// NewAccepts returns the Accepts of a list. It marks the entries that match a finding; see Unused.
func NewAccepts(all []Accepted) *Accepts { return &Accepts{all: all} }

// For returns the value of replay.Options.Accept for a script.
func (a *Accepts) For(s *transcript.Script) func(*replay.Finding) string {
	return func(f *replay.Finding) string {
		a.mu.Lock()
		defer a.mu.Unlock()
		return acceptFinding(a.all, s.Dialect, f)
	}
}

// Mark is Accept for the list.
func (a *Accepts) Mark(r *replay.Report) {
	a.mu.Lock()
	defer a.mu.Unlock()
	Accept(a.all, r)
}

// Accept marks the findings that match an accepted difference.
func Accept(all []Accepted, r *replay.Report) {
	r.AcceptFindings(func(f *replay.Finding) string { return acceptFinding(all, r.Script.Dialect, f) })
}

// acceptFinding returns the reason why a finding is accepted, or "". One with several differing fields is accepted only
// if all of them are.
func acceptFinding(all []Accepted, dialect string, f *replay.Finding) string {
	if len(f.Differences) == 0 {
		return acceptedReason(all, dialect, f, f.Kind, "")
	}
	var why []string
	for _, d := range f.Differences {
		if d.Kind == transcript.Additional {
			continue
		}
		why = append(why, acceptedReason(all, dialect, f, d.Kind, d.Path))
	}
	if slices.Contains(why, "") {
		return ""
	}
	return strings.Join(slices.Compact(why), "; ")
}

func acceptedReason(all []Accepted, dialect string, f *replay.Finding, kind transcript.Kind, at string) string {
	for i := range all {
		a := &all[i]
		matchesDialect := a.Dialect == "" || a.Dialect == dialect || a.Dialect == f.Dialect
		matchesKind := a.Kind == "" || a.Kind == kind
		matchesPlace := matchWildcard(a.Frame, f.Frame) && matchWildcard(a.Path, at)
		if matchesDialect && matchesKind && matchesPlace {
			a.used = true
			return a.Reason
		}
	}
	return ""
}

// matchWildcard matches text against a pattern in which * is a wildcard.
func matchWildcard(pattern, text string) bool {
	if pattern == "" || pattern == text {
		return true
	}
	plain := strings.NewReplacer("/", "\x00", "[", "\x01", "]", "\x02")
	ok, err := path.Match(plain.Replace(pattern), plain.Replace(text))
	return err == nil && ok
}

// Unused returns the accepted differences that matched no finding, because the servers no longer differ there or
// no transcript covers the case.
func Unused(all []Accepted) (left []Accepted) {
	for _, a := range all {
		if !a.used {
			left = append(left, a)
		}
	}
	return left
}
