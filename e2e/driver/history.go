package driver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// history is the log of a dialect's client, as sights.
type history interface {
	// sights returns the events received so far, one list per log entry.
	sights(ctx context.Context) ([][]Sight, error)
	// more waits until the log has more than n entries.
	more(ctx context.Context, n int) error
}

// saw waits until the history contains n matching sights.
func saw(ctx context.Context, s history, want Sight, n int) error {
	for {
		got, err := s.sights(ctx)
		if err != nil {
			return err
		}
		if count(got, want) >= n {
			return nil
		}
		if err := s.more(ctx, len(got)); err != nil {
			return fmt.Errorf("wait for %s: %w; %s", want, err, describeLast(got))
		}
	}
}

func times(ctx context.Context, s history, want Sight) (int, error) {
	got, err := s.sights(ctx)
	return count(got, want), err
}

func count(got [][]Sight, want Sight) (n int) {
	for _, entry := range got {
		for _, s := range entry {
			if want.matches(s) {
				n++
			}
		}
	}
	return n
}

// describeLast lists the last sights, for an error.
func describeLast(got [][]Sight) string {
	var all []string
	for _, s := range slices.Concat(got...) {
		all = append(all, strings.TrimPrefix(s.String(), anyParticipant+" "))
	}
	return "last events: " + cmp.Or(strings.Join(all[max(0, len(all)-20):], ", "), "none")
}

// eventLog is the log of a scripted client, with entries of type E.
type eventLog[E any] interface {
	Log(ctx context.Context) ([]E, error)
	Wait(ctx context.Context, match func(E) bool) (E, error)
}

// logHistory implements history by translating a client's log.
type logHistory[E any] struct {
	log       eventLog[E]
	translate func(ctx context.Context, log []E) [][]Sight
}

func (h logHistory[E]) sights(ctx context.Context) ([][]Sight, error) {
	log, err := h.log.Log(ctx)
	return h.translate(ctx, log), err
}

func (h logHistory[E]) more(ctx context.Context, n int) error { return waitBeyond(ctx, h.log, n) }

// waitBeyond waits until a log has more than n entries.
func waitBeyond[E any](ctx context.Context, log eventLog[E], n int) error {
	seen := 0
	_, err := log.Wait(ctx, func(E) bool {
		seen++
		return seen > n
	})
	if err != nil {
		return cmp.Or(ctx.Err(), err) // the callers describe what they wait for
	}
	return nil
}

// awaitID calls find with a client's log, and again whenever that grows, until it returns an id.
func awaitID[E any](ctx context.Context, c eventLog[E], name string, find func(log []E) string) (string, error) {
	for {
		log, err := c.Log(ctx)
		if err != nil {
			return "", err
		}
		if id := find(log); id != "" {
			return id, nil
		}
		if err := waitBeyond(ctx, c, len(log)); err != nil {
			return "", fmt.Errorf("wait for %s: %w", name, err)
		}
	}
}
