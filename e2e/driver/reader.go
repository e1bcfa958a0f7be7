package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Reader finds the server's notices, which a dialect shows as a chat line or as a participant's name. Every Driver of
// this package implements it.
type Reader interface {
	// Read waits for a message or a name with a prefix, and returns the rest.
	Read(ctx context.Context, prefix string) (string, error)
}

// Read implements Reader.
func (b *base[C]) Read(ctx context.Context, prefix string) (string, error) {
	c, err := b.joined()
	if err != nil {
		return "", err
	}
	for log := b.protocol.history(c); ; {
		got, err := log.sights(ctx)
		if err != nil {
			return "", err
		}
		for _, s := range slices.Concat(got...) {
			for _, text := range []string{s.Text, s.Who} {
				if rest, ok := strings.CutPrefix(text, prefix); ok {
					return rest, nil
				}
			}
		}
		if err := log.more(ctx, len(got)); err != nil {
			return "", fmt.Errorf("wait for %q: %w; received so far: %v", prefix, err, lastSights(got))
		}
	}
}

// Read implements Reader.
func (g *Guest) Read(ctx context.Context, prefix string) (rest string, err error) {
	c, err := g.joined()
	if err != nil {
		return "", err
	}
	err = c.Wait(ctx, prefix, func() (found bool) {
		for _, e := range c.Events() {
			if rest, found = strings.CutPrefix(e.Text, prefix); found {
				break
			}
		}
		return found
	})
	return rest, err
}
