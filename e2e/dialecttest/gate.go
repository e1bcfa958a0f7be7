package dialecttest

import (
	"context"
	"sync"

	"dragoman/bridge"
)

// Gate is a bridge.Gate that counts failed logins. The zero value admits every client.
type Gate struct {
	Decide func(bridge.Credentials) (bridge.Principal, error) // may be nil

	mu       sync.Mutex
	failures int
}

// Admit implements bridge.Gate.
func (g *Gate) Admit(_ context.Context, c bridge.Credentials) (bridge.Principal, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.Decide != nil {
		return g.Decide(c)
	}
	return bridge.Principal{}, nil
}

// Failed implements bridge.Gate.
func (g *Gate) Failed(bridge.Credentials) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failures++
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
