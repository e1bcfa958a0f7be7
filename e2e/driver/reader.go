package driver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"dragoman/cluster/livekit/guest"
)

// Reader finds the server's notices, which a dialect shows as a chat line or as a participant's name. Every Driver of
// this package implements it.
type Reader interface {
	// Read waits for a message or a name with a prefix, and returns the rest.
	Read(ctx context.Context, prefix string) (string, error)
	// ReadAll returns the messages and the names of joiners that the client has received so far.
	ReadAll(ctx context.Context) ([]string, error)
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
			return "", fmt.Errorf("wait for %q: %w; %s", prefix, err, describeLast(got))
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

// ReadAll implements Reader.
func (b *base[C]) ReadAll(ctx context.Context) (texts []string, err error) {
	c, err := b.joined()
	if err != nil {
		return nil, err
	}
	got, err := b.protocol.history(c).sights(ctx)
	for _, s := range slices.Concat(got...) {
		if s.What == Said || s.What == Whispered || s.What == Came {
			texts = append(texts, cmp.Or(s.Text, s.Who))
		}
	}
	return texts, err
}

// ReadAll implements Reader. LiveKit clients get no notices as names.
func (g *Guest) ReadAll(context.Context) (texts []string, err error) {
	c, err := g.joined()
	if err != nil {
		return nil, err
	}
	for _, e := range c.Events() {
		if e.What == guest.Said || e.What == guest.Whispered {
			texts = append(texts, e.Text)
		}
	}
	return texts, nil
}
