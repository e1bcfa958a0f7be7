package admin

import "net/http"

// Load is the response of /loadz. Its fractions refer to the node's capacity, and may exceed 1.
type Load struct {
	Level       string  `json:"level"` // open, busy, full
	Load        float64 `json:"load"`  // the largest of the four fractions below
	CPU         float64 `json:"cpu"`
	Bandwidth   float64 `json:"bandwidth"`
	Memory      float64 `json:"memory"`
	Connections float64 `json:"connections"`
	Weight      int     `json:"weight"`           // for a load balancer, from 1 to 100; 0: send no new clients
	Reason      string  `json:"reason,omitempty"` // why Weight is 0
}

// loadz reports the node's load. It fails while new clients should use another node.
func (d *Dialect) loadz(w http.ResponseWriter, _ *http.Request) {
	l, status := d.cfg.Load(), http.StatusOK
	if l.Weight == 0 {
		status = http.StatusServiceUnavailable
	}
	writeJSON(w, status, l)
}
