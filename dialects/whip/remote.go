package whip

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"

	"dragoman/bridge"
)

// request is a PATCH, a DELETE or the revocation of a key. Nodes exchange its JSON form.
type request struct {
	Session  bridge.UUID `json:"session,omitzero"`
	Delete   bool        `json:"delete,omitempty"`
	IfMatch  string      `json:"if_match,omitempty"`
	Fragment string      `json:"fragment,omitempty"`

	RevokedKey bridge.UUID `json:"revoked_key,omitzero"`
}

// sealSession returns the last segment of a session's URL. It contains the session's ID and node, and is the
// credential for PATCH and DELETE.
func (s *Service) sealSession(id bridge.UUID) string {
	sealed := s.env.IDs.Seal(id, Name, "session", string(s.opts.Node))
	return base64.RawURLEncoding.EncodeToString(append(sealed[:], s.opts.Node...))
}

// openSession is the inverse of sealSession.
func (s *Service) openSession(segment string) (node bridge.NodeID, id bridge.UUID, ok bool) {
	const sealedSize = 32
	raw, err := base64.RawURLEncoding.DecodeString(segment)
	if err != nil || len(raw) < sealedSize {
		return "", id, false
	}
	node = bridge.NodeID(raw[sealedSize:])
	id, ok = s.env.IDs.Open(raw[:sealedSize], Name, "session", string(node))
	return node, id, ok
}

// handle passes a request to a session of this node.
func (s *Service) handle(ctx context.Context, q request) response {
	var x *session
	s.withTable(func(t sessionTable) { x = t[q.Session] })
	switch {
	case x == nil:
		return errorResponse(errNoSession())
	case q.Delete:
		x.cancel(endReason(bridge.ByWish))
		x.wait(ctx)
		return response{Status: http.StatusOK}
	}
	result := make(chan response, 1)
	select {
	case x.calls <- func(ctx context.Context) { result <- x.patch(ctx, q) }:
		return <-result
	case <-x.done:
		return errorResponse(errNoSession())
	case <-ctx.Done():
		return textResponse(http.StatusServiceUnavailable, "the request timed out")
	}
}

// forward passes a request to a session of another node.
func (s *Service) forward(ctx context.Context, node bridge.NodeID, q request) (res response) {
	if s.opts.Cluster == nil {
		return errorResponse(errNoSession())
	}
	data, err := json.Marshal(q)
	if err == nil {
		data, err = s.opts.Cluster.Request(ctx, node, data)
	}
	if err == nil {
		err = json.Unmarshal(data, &res)
	}
	if err != nil || http.StatusText(res.Status) == "" {
		s.env.Log.Info("forwarding a session request failed", "remote_node", string(node), "err", err)
		return textResponse(http.StatusServiceUnavailable, "the node of the session is unreachable")
	}
	return res
}

func (s *Service) broadcast(ctx context.Context, q request) error {
	data, err := json.Marshal(q)
	if err == nil && s.opts.Cluster != nil {
		s.opts.Cluster.RequestAll(ctx, data)
	}
	return err
}

// Respond handles a request that another node has sent through its Cluster.
func (s *Service) Respond(ctx context.Context, data []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(data, &q); err != nil {
		return nil, bridge.Errorf(bridge.BadRequest, "cannot decode the session request")
	}
	if !q.RevokedKey.IsZero() {
		s.endSessionsOf(ctx, q.RevokedKey)
		return nil, nil
	}
	return json.Marshal(s.handle(ctx, q))
}
