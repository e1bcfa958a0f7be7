package admin

import (
	"context"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// RemovedRooms manages the data of the rooms that have left the configuration.
type RemovedRooms interface {
	// Inherit makes a new room take over the data of its name, and returns that data or nil. Under a configured
	// name, it also adds the passwords that Spec.Secrets lacks; that map must not be nil.
	Inherit(context.Context, *bridge.Spec) (*persist.RoomData, error)
	// ListData returns the removed rooms that have data, sorted by name.
	ListData(context.Context) ([]persist.RoomData, error)
	// DeleteData returns Exists if the room is defined or running, and NotFound if it has no data.
	DeleteData(context.Context, bridge.RoomID) error
}

// The values of RoomChange.Change.
const (
	RoomAdded   = "added"
	RoomChanged = "changed"
	RoomRemoved = "removed"
)

// RoomChange is a room that differs between a node's previous and its reloaded configuration.
type RoomChange struct {
	Room   bridge.RoomID     `json:"room"`
	Change string            `json:"change"`
	Data   *persist.RoomData `json:"data,omitempty"` // of an added or removed room
	Note   string            `json:"note,omitempty"` // why the change does not apply fully yet
}

// Details describes the data and the note.
func (c RoomChange) Details() string {
	if c.Data == nil {
		return c.Note
	}
	data := "with its stored data"
	if c.Change == RoomRemoved {
		data = "its data is kept"
	}
	return strings.TrimSuffix(data+" ("+c.Data.String()+"); "+c.Note, "; ")
}

func (d *Dialect) mountRemovedRooms(mux *http.ServeMux) {
	if d.cfg.Removed != nil {
		mux.Handle("GET /api/v1/removed-rooms", d.guard(d.listRemoved))
		mux.Handle("DELETE /api/v1/removed-rooms/{room}", d.guard(d.deleteRemoved))
	}
}

func (d *Dialect) listRemoved(w http.ResponseWriter, r *http.Request) error {
	all, err := d.cfg.Removed.ListData(r.Context())
	if err == nil {
		writeJSON(w, http.StatusOK, map[string]any{"rooms": all})
	}
	return err
}

func (d *Dialect) deleteRemoved(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err == nil {
		err = d.cfg.Removed.DeleteData(r.Context(), id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
