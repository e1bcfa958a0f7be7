package admin

import (
	"net/http"

	"dragoman/bridge"
)

func (d *Dialect) show(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	err = bridge.AsService(r.Context(), d.host, id, "admin", func(s *bridge.Session) error {
		view := viewOf(s.At)
		view.Hidden = hiddenOf(s.At)
		if r.URL.Query().Get("departed") == "true" {
			view.Departed = departedOf(s.At)
		}
		view.Node, view.Waiting = d.roomOwners(r.Context())[view.ID], len(s.At.Knocking)
		d.writeRoom(w, r, view)
		return nil
	})
	if bridge.CodeOf(err) != bridge.NotFound || d.cfg.Access == nil {
		return err
	}
	info, err := d.cfg.Access.LookUpStopped(r.Context(), id)
	if err == nil {
		d.writeRoom(w, r, stoppedRoomOf(info))
	}
	return err
}

func (d *Dialect) writeRoom(w http.ResponseWriter, r *http.Request, room Room) {
	one := []Room{room}
	d.addOwners(r.Context(), one)
	writeJSON(w, http.StatusOK, one[0])
}

// Loss is a participant's packet loss in its latest measurement, in percent; see bridge.Traffic.
type Loss struct {
	Up    float64 `json:"up"`
	Down  float64 `json:"down"`
	Relay float64 `json:"relay"`
}

// traffic reports the receive statistics of this node's publications, the participants without a media connection,
// round-trip times and packet loss.
func (d *Dialect) traffic(w http.ResponseWriter, _ *http.Request) error {
	all := []Traffic{}
	if d.cfg.Traffic != nil {
		all = append(all, d.cfg.Traffic()...)
	}
	unreached := []string{}
	if d.cfg.Unreached != nil {
		unreached = append(unreached, d.cfg.Unreached()...)
	}
	trips := map[string]float64{}
	if d.cfg.RoundTrips != nil {
		trips = d.cfg.RoundTrips()
	}
	loss := map[string]Loss{}
	if d.cfg.Loss != nil {
		loss = d.cfg.Loss()
	}
	writeJSON(w, http.StatusOK, map[string]any{"traffic": all, "unreached": unreached, "round_trip_ms": trips, "loss_percent": loss})
	return nil
}
