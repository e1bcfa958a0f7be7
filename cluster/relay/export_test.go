//go:build !race || long

package relay

import (
	"context"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/media"
)

// Tidy runs the loop's periodic cleanup as if the time were now.
func (r *Relays) Tidy(now time.Time) { r.closeStaleLanes(now) }

// Choose exports chooseSpeakers.
func Choose(ids []bridge.PublicationID, spoke map[bridge.PublicationID]time.Time, most int) []bridge.PublicationID {
	return chooseSpeakers(ids, spoke, most)
}

// Asked returns the publications whose origin the relays look up in the cluster.
func Asked(room bridge.RoomID, elsewhere func(bridge.RoomID, bridge.PublicationID) bool, ids ...bridge.PublicationID) []bridge.PublicationID {
	home := &emptyCluster{}
	r := &Relays{cfg: Config{Cluster: home, Elsewhere: elsewhere, Log: slog.New(slog.DiscardHandler)}, wake: make(chan struct{}, 1)}
	r.log = r.cfg.Log
	r.ctx, r.stop = context.WithCancel(context.Background())
	defer r.stop()
	wishes := map[bridge.PublicationID]media.Demand{}
	for _, id := range ids {
		wishes[id] = media.Demand{Room: room}
	}
	newOrigins(r).find(wishes, time.Now())
	r.tasks.Wait()
	return home.asked
}

// emptyCluster is a cluster that knows no publications.
type emptyCluster struct {
	Cluster
	asked []bridge.PublicationID
}

func (h *emptyCluster) Place(_ context.Context, q link.Place) (link.Placed, error) {
	h.asked = q.Pubs
	return link.Placed{At: make([]bridge.NodeID, len(q.Pubs))}, nil
}
