package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// slowRoom is the time after which a request for a room checks whether a node has stopped responding.
const slowRoom = time.Second

func (d *Dialect) show(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	at, owner, err := d.readRoom(r.Context(), id)
	if bridge.CodeOf(err) == bridge.NotFound && d.cfg.Access != nil {
		return d.showStopped(w, r, id)
	}
	if err != nil {
		return err
	}
	view := viewOf(at)
	view.Node, view.Hidden, view.Waiting = owner, hiddenOf(at), len(at.Knocking)
	if r.URL.Query().Get("departed") == "true" {
		view.Departed = departedOf(at)
	}
	d.addPlacement(r.Context(), &view, at.Room)
	d.writeRoom(w, r, view)
	return nil
}

func (d *Dialect) showStopped(w http.ResponseWriter, r *http.Request, id bridge.RoomID) error {
	info, err := d.cfg.Access.LookUpStopped(r.Context(), id)
	if err == nil {
		d.writeRoom(w, r, stoppedRoomOf(info))
	}
	return err
}

// readRoom returns the state of a running room and, in a cluster, the name of its owner. It does not wait for the
// failover from a node that does not respond.
func (d *Dialect) readRoom(ctx context.Context, id bridge.RoomID) (at bridge.Snapshot, owner string, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(slowRoom, func() {
		_, missing := d.views.usage.survey(ctx, struct{}{})
		if err := describeSilence(missing); err != nil {
			cancel(err)
		}
	}).Stop()
	err := bridge.AsService(ctx, d.host, id, "admin", func(s *bridge.Session) error {
		if at = s.At; d.cfg.Cluster != nil {
			owner = d.cfg.Cluster.OwnerOf(s.Room())
		}
		return nil
	})
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return at, owner, err
}

// describeSilence returns an error if a member of the cluster does not respond.
func describeSilence(missing []Unanswered) error {
	var nodes []string
	for _, n := range slices.DeleteFunc(missing, func(n Unanswered) bool { return n.Reason != NodeNotResponding }) {
		nodes = append(nodes, "node "+n.Node+" does not respond")
	}
	if len(nodes) == 0 {
		return nil
	}
	return bridge.Errorf(bridge.Unavailable, "cannot read the room: %s; try again in a few seconds", strings.Join(nodes, ", "))
}

func (d *Dialect) writeRoom(w http.ResponseWriter, r *http.Request, room Room) {
	one := []Room{room}
	d.addOwners(r.Context(), one)
	d.markDeletable(&one[0])
	writeJSON(w, http.StatusOK, one[0])
}
