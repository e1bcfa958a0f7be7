package admin

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"

	"dragoman/bridge"
)

// wireRequest starts the request for a participant's frames on another node.
const wireRequest = "wire "

// wire streams the frames of a participant on any node.
func (d *Dialect) wire(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("X-Accel-Buffering", "no")
	id, to := r.PathValue("id"), &flushWriter{w: w}
	err := d.cfg.Taps.Watch(r.Context(), id, to)
	if bridge.CodeOf(err) != bridge.NotFound || d.cfg.Cluster == nil {
		return err
	}
	nodes, missing := d.views.hasClient.survey(r.Context(), id)
	i := slices.IndexFunc(nodes, func(n NodeResponse[bool]) bool { return n.Data && n.ID != "" })
	if i < 0 {
		return errNoClient(missing)
	}
	err = d.cfg.Cluster.Stream(r.Context(), nodes[i].ID, wireRequest+id, to)
	if err != nil && to.started {
		panic(http.ErrAbortHandler) //nolint:forbidigo // net/http breaks the connection, so the view does not seem to end with the client
	}
	return err
}

func errNoClient(missing []Unanswered) error {
	text := "the participant is not connected to any node"
	if len(missing) > 0 {
		text += " that has responded"
	}
	for _, node := range missing {
		text += "; " + node.String()
	}
	return bridge.Errorf(bridge.NotFound, "%s", text)
}

func (d *Dialect) hasClient(_ context.Context, participant string) (bool, error) {
	return d.cfg.HasClient != nil && d.cfg.HasClient(participant), nil
}

// RespondWithStream handles a request of another node's Cluster.Stream.
func (d *Dialect) RespondWithStream(ctx context.Context, request string, to io.Writer) error {
	participant, ok := strings.CutPrefix(request, wireRequest)
	if !ok || d.cfg.Taps == nil {
		return bridge.Errorf(bridge.NotSupported, "unknown admin stream")
	}
	return d.cfg.Taps.Watch(ctx, participant, to)
}
