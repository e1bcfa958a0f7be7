package dialecttest

import (
	"context"
	"slices"
	"sync"

	"dragoman/bridge"
)

// Gate is a bridge.Gate that records its calls. The zero value admits every client.
type Gate struct {
	Grant  bridge.Principal                                   // returned for every client
	Err    error                                              // if set, every client is refused
	Decide func(bridge.Credentials) (bridge.Principal, error) // replaces Grant; may be nil

	mu       sync.Mutex
	asked    []bridge.Credentials
	failures int
}

// Admit implements bridge.Gate.
func (g *Gate) Admit(_ context.Context, c bridge.Credentials) (bridge.Principal, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.asked = append(g.asked, c)
	if g.Err == nil && g.Decide != nil {
		return g.Decide(c)
	}
	return g.Grant, g.Err
}

// Failed implements bridge.Gate.
func (g *Gate) Failed(bridge.Credentials) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failures++
}

// Asked returns the credentials of all calls of Admit.
func (g *Gate) Asked() []bridge.Credentials {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.asked)
}

// Failures returns how often Failed was called.
func (g *Gate) Failures() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.failures
}

// worldLimiter connects the rooms of a World to its current Env.Gate, as a node does.
type worldLimiter struct{ w *World }

func (l worldLimiter) Failed(c bridge.Credentials) { l.w.Env.Gate.Failed(c) }

func (l worldLimiter) Try(c bridge.Credentials) error {
	if limiter, ok := l.w.Env.Gate.(bridge.LoginLimiter); ok {
		return limiter.Try(c)
	}
	return nil
}

func (l worldLimiter) Opened(c bridge.Credentials) {
	if limiter, ok := l.w.Env.Gate.(bridge.LoginLimiter); ok {
		limiter.Opened(c)
	}
}
