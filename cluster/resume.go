package cluster

import (
	"context"
	"sync"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// Resume resumes a session that was detached on any node. A session from another node has no peer connections,
// Memo or publications. The token is opaque, so all nodes are queried. Resume returns NotFound if the session has
// expired or its node has failed.
func (h *Host) Resume(ctx context.Context, token bridge.ResumeToken) (*bridge.Session, error) {
	s, err := h.local.Resume(ctx, token)
	if bridge.CodeOf(err) != bridge.NotFound || token == "" {
		return s, err
	}
	at, ok := h.releaseRemote(ctx, token)
	if !ok {
		return nil, err
	}
	return h.local.JoinAt(ctx, h, bridge.JoinRequest{Room: at.Room, ID: at.ID, Again: true})
}

// releaseRemote asks all other nodes to release the session with this token.
func (h *Host) releaseRemote(ctx context.Context, token bridge.ResumeToken) (at link.Released, found bool) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var all sync.WaitGroup
	var mu sync.Mutex
	for _, n := range h.usableNodes(false) {
		if n.ID == h.self {
			continue
		}
		all.Go(func() {
			answer, err := h.request(ctx, n.ID, link.Release{Token: token})
			if one, ok := answer.(link.Released); err == nil && ok {
				mu.Lock()
				defer mu.Unlock()
				at, found = one, true
				cancel() // only one node can have the token
			}
		})
	}
	all.Wait()
	return at, found
}

func (h *Host) answerRelease(_ context.Context, _ bridge.NodeID, q link.Release) (any, error) {
	room, id, err := h.local.Release(q.Token)
	if err != nil {
		return nil, err
	}
	return link.Released{Room: room, ID: id}, nil
}
