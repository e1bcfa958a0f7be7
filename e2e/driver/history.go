package driver

import (
	"context"
	"fmt"
)

// history is the log of a dialect's client, as sights.
type history interface {
	// told returns what the client was told so far, one list per entry of its log.
	told(ctx context.Context) ([][]Sight, error)
	// more waits until the log has more than n entries.
	more(ctx context.Context, n int) error
}

// saw waits until the history has a sight.
func saw(ctx context.Context, s history, want Sight) error {
	for {
		told, err := s.told(ctx)
		if err != nil {
			return err
		}
		if count(told, want) > 0 {
			return nil
		}
		if err := s.more(ctx, len(told)); err != nil {
			return fmt.Errorf("wait for %s: %w; told so far: %v", want, err, short(told))
		}
	}
}

func times(ctx context.Context, s history, want Sight) (int, error) {
	told, err := s.told(ctx)
	return count(told, want), err
}

func count(told [][]Sight, want Sight) (n int) {
	for _, entry := range told {
		for _, s := range entry {
			if want.matches(s) {
				n++
			}
		}
	}
	return n
}

// short returns the last sights, for an error.
func short(told [][]Sight) (all []Sight) {
	for _, entry := range told {
		all = append(all, entry...)
	}
	return all[max(0, len(all)-20):]
}

// eventLog is the log of a scripted client whose entries are of type E.
type eventLog[E any] interface {
	Log(ctx context.Context) ([]E, error)
	Wait(ctx context.Context, match func(E) bool) (E, error)
}

// logHistory is the history that translate reads in a client's log.
type logHistory[E any] struct {
	log       eventLog[E]
	translate func(ctx context.Context, log []E) [][]Sight
}

func (h logHistory[E]) told(ctx context.Context) ([][]Sight, error) {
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
	return err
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
