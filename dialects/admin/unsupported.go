package admin

import (
	"net/http"
	"time"
)

// UnsupportedRequest counts the unknown or unsupported requests of one name and user agent. Clients control both.
type UnsupportedRequest struct {
	Dialect   string    `json:"dialect"`
	Name      string    `json:"name"`
	UserAgent string    `json:"user_agent"`
	Count     int64     `json:"count"`
	Last      time.Time `json:"last,omitzero"` // zero in a report from files
}

// UnsupportedReport is the response to GET /api/v1/unsupported.
type UnsupportedReport struct {
	Requests []UnsupportedRequest `json:"requests"` // most frequent first
	Evicted  int64                `json:"evicted"`  // requests whose entries were evicted from the full list
}

func (d *Dialect) listUnsupported(w http.ResponseWriter, _ *http.Request) error {
	report := UnsupportedReport{Requests: []UnsupportedRequest{}}
	if d.cfg.Unsupported != nil {
		report = d.cfg.Unsupported()
	}
	writeJSON(w, http.StatusOK, report)
	return nil
}
