package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dragoman/bridge"
)

// livenessTimeout is how long this node's rooms may take to respond.
const livenessTimeout = time.Second

// Heartbeat is the name prefix of the rooms that liveness checks create.
const Heartbeat = "heartbeat/"

// livez reports whether the process is responsive. It checks no external dependency.
func (d *Dialect) livez(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), livenessTimeout)
	defer cancel()
	writeHealth(w, Beat(ctx, d.cfg.Local))
}

// Beat checks that rooms respond: it creates a room, and closes it with a command.
func Beat(ctx context.Context, rooms bridge.Host) error {
	id := bridge.RoomID(Heartbeat + bridge.NewParticipantID().String())
	spec := bridge.Spec{ID: id, Settings: bridge.Settings{Unlisted: true}, NeverJoined: 2 * livenessTimeout}
	req := bridge.ServiceRequest(id, "admin")
	req.Create = &spec
	s, err := rooms.Join(ctx, req)
	if errors.Is(err, bridge.ErrRoomLimit) {
		return nil // the host has responded, and a restart would end its meetings
	}
	if err != nil {
		return fmt.Errorf("liveness check could not create a room: %w", err)
	}
	if err := s.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd}); err != nil {
		return fmt.Errorf("liveness check could not close its room: %w", err)
	}
	return s.Leave(ctx, bridge.ByWish)
}

// readyz reports whether the node should get new clients.
func (d *Dialect) readyz(w http.ResponseWriter, _ *http.Request) {
	err := d.cfg.Ready()
	writeHealth(w, err)
	if err == nil && d.cfg.Degraded != nil {
		for _, text := range d.cfg.Degraded() {
			w.Write([]byte("degraded: " + text + "\n"))
		}
	}
}

// startupz reports whether the node has finished starting.
func (d *Dialect) startupz(w http.ResponseWriter, _ *http.Request) {
	var err error
	if !d.cfg.Started() {
		err = bridge.Errorf(bridge.Unavailable, "starting")
	}
	writeHealth(w, err)
}

func writeHealth(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		w.Write([]byte(err.Error() + "\n"))
		return
	}
	w.Write([]byte("ok\n"))
}
