package membership

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

// ProbeName is the node name for Probe. Other nodes do not warn that they cannot link to it.
const ProbeName = "doctor"

// Probe joins a seed briefly and returns the nodes that it knows. Meanwhile the other nodes see a member that they
// do not link to. Probe returns Unavailable if the seed does not respond, or has other keys or another cluster
// name.
func Probe(ctx context.Context, cfg GossipConfig, seed string) ([]Node, error) {
	g, err := prepareGossip(cfg)
	if err != nil {
		return nil, err
	}
	defer g.stop()
	g.self.Proto = 0
	if err := g.encodeSelf(); err != nil {
		return nil, err
	}
	mc, err := g.memberlistConfig()
	if err != nil {
		return nil, err
	}
	if g.list, err = createMemberlist(mc); err != nil {
		return nil, err
	}
	defer func() {
		_ = g.list.Leave(time.Second) // nodes that miss the leave detect it as a failure
		_ = g.list.Shutdown()
	}()
	var failed error
	for _, addr := range resolve(ctx, []string{seed}, lookupIP, func(_ string, err error) { failed = err }) {
		if _, err := g.list.Join([]string{addr}); err != nil {
			failed = err
			continue
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.members, g.id)
		return slices.Collect(maps.Values(g.members)), nil
	}
	return nil, &bridge.Error{Code: bridge.Unavailable, Msg: "could not join the seed", Err: cmp.Or(failed, errors.New("the name resolves to no address"))}
}
