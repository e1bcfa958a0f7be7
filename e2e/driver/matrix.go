package driver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"text/tabwriter"

	"dragoman/bridge"
)

// Member is a participant in a test meeting.
type Member struct {
	Driver
	Name, Dialect string
}

// Each calls f for all members concurrently. Each error is prefixed with the member's name.
func Each(ctx context.Context, members []Member, f func(ctx context.Context, m Member) error) error {
	errs := make([]error, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			if err := f(ctx, m); err != nil {
				errs[i] = fmt.Errorf("%s: %w", m.Name, err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// Reception describes the audio and video that one member received from another.
type Reception struct {
	Heard, Saw bool
	Err        error // nil if both arrived
}

// Matrix holds a Reception for each pair of listener and speaker.
type Matrix struct {
	members []Member
	got     map[string]map[string]Reception
}

// Look waits until every listener receives audio and video from every speaker, or ctx is done. Video counts only
// if its frames carry that speaker's source ID.
func Look(ctx context.Context, listeners, speakers []Member) Matrix {
	m := Matrix{got: map[string]map[string]Reception{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	m.add(listeners)
	m.add(speakers)
	for _, l := range listeners {
		m.got[l.Name] = map[string]Reception{}
	}
	for _, l := range listeners {
		for _, s := range speakers {
			if l.Name == s.Name {
				continue
			}
			wg.Go(func() {
				r := receive(ctx, l, s)
				mu.Lock()
				defer mu.Unlock()
				m.got[l.Name][s.Name] = r
			})
		}
	}
	wg.Wait()
	return m
}

func (m *Matrix) add(members []Member) {
	for _, x := range members {
		known := false
		for _, y := range m.members {
			known = known || x.Name == y.Name
		}
		if !known {
			m.members = append(m.members, x)
		}
	}
}

func receive(ctx context.Context, l, s Member) (r Reception) {
	heard := make(chan error, 1)
	go func() { heard <- l.Hears(ctx, s.Name) }()
	f, err := l.Sees(ctx, s.Name, bridge.Camera)
	switch {
	case err != nil:
		r.Err = fmt.Errorf("%s sees %s: %w", l.Name, s.Name, err)
	case f.Source != s.Source():
		r.Err = fmt.Errorf("%s receives another participant's camera as %s's", l.Name, s.Name)
	default:
		r.Saw = true
	}
	if err := <-heard; err != nil {
		r.Err = errors.Join(r.Err, fmt.Errorf("%s hears %s: %w", l.Name, s.Name, err))
		return r
	}
	r.Heard = true
	return r
}

// Got returns a listener's reception of a speaker.
func (m Matrix) Got(listener, speaker string) Reception { return m.got[listener][speaker] }

// Err returns the error of one failed reception, or nil if all succeeded.
func (m Matrix) Err() error {
	for _, row := range m.got {
		for _, r := range row {
			if r.Err != nil {
				return r.Err
			}
		}
	}
	return nil
}

// String returns a table: a row per listener, a column per speaker.
func (m Matrix) String() string {
	var b strings.Builder
	b.WriteString("receiver")
	for _, s := range m.members {
		b.WriteString("\t" + s.Name)
	}
	for _, l := range m.members {
		row, listens := m.got[l.Name]
		if !listens {
			continue
		}
		fmt.Fprintf(&b, "\n%s (%s)", l.Name, l.Dialect)
		for _, s := range m.members {
			cell := "."
			if r, ok := row[s.Name]; ok {
				cell = r.cell()
			}
			b.WriteString("\t" + cell)
		}
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 1, ' ', 0)
	_, _ = io.WriteString(w, b.String()) // a Builder does not fail
	_ = w.Flush()
	return table.String() + "\nA: audio, V: video"
}

// cell has a letter for each kind of media that arrived, and "!" for a missing one.
func (r Reception) cell() string {
	audio, video := "!", "!"
	if r.Heard {
		audio = "A"
	}
	if r.Saw {
		video = "V"
	}
	return audio + video
}
