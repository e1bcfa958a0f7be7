package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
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
	Requests   []UnsupportedRequest `json:"requests"` // most frequent first
	Evicted    int64                `json:"evicted"`  // requests whose entries were evicted from the full list
	Unanswered []Unanswered         `json:"unanswered,omitempty"`
}

// Sort puts the most frequent requests first.
func (r UnsupportedReport) Sort() {
	slices.SortFunc(r.Requests, func(a, b UnsupportedRequest) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Dialect, b.Dialect), cmp.Compare(a.Name, b.Name), cmp.Compare(a.UserAgent, b.UserAgent))
	})
}

func (d *Dialect) reportUnsupported(context.Context, struct{}) (UnsupportedReport, error) {
	if d.cfg.Unsupported == nil {
		return UnsupportedReport{}, nil
	}
	return d.cfg.Unsupported(), nil
}

func (d *Dialect) listUnsupported(w http.ResponseWriter, r *http.Request) error {
	nodes, missing, err := d.views.unsupported.surveyAsRequested(r, struct{}{})
	if err != nil {
		return err
	}
	report := UnsupportedReport{Requests: []UnsupportedRequest{}, Unanswered: missing}
	index := map[[3]string]int{}
	for _, node := range nodes {
		report.Evicted += node.Data.Evicted
		for _, e := range node.Data.Requests {
			key := [...]string{e.Dialect, e.Name, e.UserAgent}
			i, seen := index[key]
			if !seen {
				index[key], report.Requests = len(report.Requests), append(report.Requests, e)
				continue
			}
			sum := &report.Requests[i]
			sum.Count += e.Count
			if e.Last.After(sum.Last) {
				sum.Last = e.Last
			}
		}
	}
	report.Sort()
	writeJSON(w, http.StatusOK, report)
	return nil
}
