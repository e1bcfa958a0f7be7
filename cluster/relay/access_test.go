//go:build !race || long

package relay

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// owner is a cluster in which every node may subscribe in every room.
type owner struct {
	Cluster
	rooms map[bridge.RoomID][]bridge.PublicationID
}

func (o owner) Place(_ context.Context, q link.Place) (link.Placed, error) {
	placed := link.Placed{At: make([]bridge.NodeID, len(q.Pubs)), Sits: true}
	for i, id := range q.Pubs {
		if slices.Contains(o.rooms[q.Room], id) {
			placed.At[i] = "here"
		}
	}
	return placed, nil
}

// A node with access to one room cannot get another room's publication by claiming that it belongs to the first.
func TestPublicationMustBelongToRoom(t *testing.T) {
	own, foreign := bridge.NewPublicationID(), bridge.NewPublicationID()
	r := &Relays{cfg: Config{Cluster: owner{rooms: map[bridge.RoomID][]bridge.PublicationID{"lobby": {own}, "board": {foreign}}}}, log: slog.New(slog.DiscardHandler)}
	r.ctx, r.stop = context.WithCancel(t.Context())
	defer r.stop()
	s := newServer(r, &lane{ctx: r.ctx, node: "there"})
	for _, id := range []bridge.PublicationID{own, foreign} {
		s.watches[id] = &watched{room: "lobby"}
	}
	may := func(id bridge.PublicationID) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.authorized("lobby", id, time.Now())
	}
	if may(own) {
		t.Error("authorized before the owner responded")
	}
	r.tasks.Wait()
	if !may(own) {
		t.Error("the room's own publication is not authorized")
	}
	if may(foreign) {
		t.Error("another room's publication is authorized")
	}
	if !s.rooms["lobby"].knows(foreign) {
		t.Error("the refusal of the other room's publication would not be sent")
	}
}
