package admin

import (
	"context"
	"maps"
	"net/http"
)

// Media holds the measurements of participants' media.
type Media struct {
	Traffic    []Traffic          `json:"traffic"`
	Unreached  []string           `json:"unreached"`     // participants whose media connection could not be established
	RoundTrips map[string]float64 `json:"round_trip_ms"` // by participant
	Loss       map[string]Loss    `json:"loss_percent"`  // by participant
}

// Loss is a participant's packet loss in its latest measurement, in percent; see bridge.Traffic.
type Loss struct {
	Up    float64 `json:"up"`
	Down  float64 `json:"down"`
	Relay float64 `json:"relay"`
}

func (d *Dialect) reportMedia(context.Context, struct{}) (m Media, _ error) {
	if d.cfg.Traffic != nil {
		m.Traffic = d.cfg.Traffic()
	}
	if d.cfg.Unreached != nil {
		m.Unreached = d.cfg.Unreached()
	}
	if d.cfg.RoundTrips != nil {
		m.RoundTrips = d.cfg.RoundTrips()
	}
	if d.cfg.Loss != nil {
		m.Loss = d.cfg.Loss()
	}
	return m, nil
}

func (d *Dialect) traffic(w http.ResponseWriter, r *http.Request) error {
	nodes, missing, err := d.views.media.surveyAsRequested(r, struct{}{})
	if err != nil {
		return err
	}
	all := Media{Traffic: []Traffic{}, Unreached: []string{}, RoundTrips: map[string]float64{}, Loss: map[string]Loss{}}
	for _, node := range nodes {
		all.Traffic = append(all.Traffic, node.Data.Traffic...)
		all.Unreached = append(all.Unreached, node.Data.Unreached...)
		maps.Copy(all.RoundTrips, node.Data.RoundTrips)
		maps.Copy(all.Loss, node.Data.Loss)
	}
	writeJSON(w, http.StatusOK, struct {
		Media
		Unanswered []Unanswered `json:"unanswered,omitempty"`
	}{all, missing})
	return nil
}
