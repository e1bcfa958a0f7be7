package admin

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// FailedConnection is a client connection that was refused or lost.
type FailedConnection struct {
	At      time.Time `json:"at"`
	Node    string    `json:"node,omitempty"`
	Dialect string    `json:"dialect"`
	Remote  string    `json:"remote"`
	Name    string    `json:"name,omitempty"`
	Room    string    `json:"room,omitempty"`
	Reason  string    `json:"reason"`
}

// FailureList is the response to GET /api/v1/failures.
type FailureList struct {
	Failures   []FailedConnection `json:"failures"` // newest first
	Unanswered []Unanswered       `json:"unanswered,omitempty"`
}

func (d *Dialect) reportFailures(context.Context, struct{}) ([]FailedConnection, error) {
	if d.cfg.Failures == nil {
		return nil, nil
	}
	return d.cfg.Failures(), nil
}

func (d *Dialect) failures(w http.ResponseWriter, r *http.Request) error {
	nodes, missing, err := d.views.failures.surveyAsRequested(r, struct{}{})
	if err != nil {
		return err
	}
	list, mask := FailureList{Failures: []FailedConnection{}, Unanswered: missing}, d.newNameMask(r)
	for _, node := range nodes {
		for _, f := range node.Data {
			f.Node, f.Room = node.Name, mask.apply(f.Room)
			list.Failures = append(list.Failures, f)
		}
	}
	slices.SortStableFunc(list.Failures, func(a, b FailedConnection) int { return b.At.Compare(a.At) })
	writeJSON(w, http.StatusOK, list)
	return nil
}
