package admin

import (
	"cmp"
	"net/http"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
)

// DialIn holds what a caller needs to join a room.
type DialIn struct {
	Number string `json:"number,omitempty"` // the telephone number; empty if none is configured
	ID     string `json:"id"`
	PIN    string `json:"pin,omitempty"` // empty for a read-only key
}

// DialInRequest is the request to create or change a room's dial-in number. An empty field stays unchanged, or is
// random in a new number.
type DialInRequest struct {
	ID  string `json:"id,omitempty"`
	PIN string `json:"pin,omitempty"`
}

func (d *Dialect) mountDialIn(mux *http.ServeMux) {
	if d.store == nil {
		return
	}
	mux.Handle("GET /api/v1/rooms/{room}/dial-in", d.guard(d.showDialIn))
	mux.Handle("POST /api/v1/rooms/{room}/dial-in", d.guard(d.setDialIn))
	mux.Handle("DELETE /api/v1/rooms/{room}/dial-in", d.guard(d.deleteDialIn))
}

func (d *Dialect) dialInOf(r *http.Request, n persist.DialIn) *DialIn {
	out := &DialIn{Number: d.env.Telephone, ID: n.ID}
	if _, denied := d.authorize(r, true); denied == nil {
		out.PIN = string(n.PIN)
	}
	return out
}

// cardDialIn returns a room's dial-in number, or nil.
func (d *Dialect) cardDialIn(r *http.Request, room bridge.RoomID) (*DialIn, error) {
	if d.store == nil {
		return nil, nil
	}
	n, err := d.env.Schedule().PINs.OfRoom(r.Context(), room)
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil, nil
	}
	return d.dialInOf(r, n), err
}

func (d *Dialect) showDialIn(w http.ResponseWriter, r *http.Request) error {
	room, err := roomIn(r)
	if err != nil {
		return err
	}
	n, err := d.env.Schedule().PINs.OfRoom(r.Context(), room)
	if err == nil {
		writeJSON(w, http.StatusOK, d.dialInOf(r, n))
	}
	return err
}

func (d *Dialect) setDialIn(w http.ResponseWriter, r *http.Request) error {
	var in DialInRequest
	room, err := roomIn(r)
	if err = cmp.Or(err, readJSON(w, r, &in)); err != nil {
		return err
	}
	n, created, err := d.env.Schedule().PINs.Put(r.Context(), pins.Change{Room: room, ID: in.ID, PIN: bridge.Secret(in.PIN)})
	if err != nil {
		return err
	}
	status := http.StatusOK
	if created {
		status = http.StatusCreated
	}
	writeJSON(w, status, d.dialInOf(r, n))
	return nil
}

func (d *Dialect) deleteDialIn(w http.ResponseWriter, r *http.Request) error {
	room, err := roomIn(r)
	if err == nil {
		err = d.env.Schedule().PINs.Delete(r.Context(), room)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
