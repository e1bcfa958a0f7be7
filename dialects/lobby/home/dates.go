package home

import (
	"context"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// dateDoc is an instance of a series.
type dateDoc struct {
	Date      time.Time `json:"date"` // the original start, which identifies the instance
	Starts    time.Time `json:"starts"`
	Ends      time.Time `json:"ends"`
	Cancelled bool      `json:"cancelled"`
}

func describeDate(m persist.Meeting) dateDoc {
	return dateDoc{m.Occurrence.UTC(), m.Starts.At.UTC(), m.Ends.At.UTC(), m.Cancelled}
}

// discardError is the refusal of a form with KeepsDates.
type discardError struct{ dates []dateDoc }

func (discardError) Error() string { return "the change would discard cancelled or moved dates" }

func (e discardError) Unwrap() error {
	return bridge.Errorf(bridge.Exists, "cannot save: %s", e.Error())
}

// checkDiscardedDates applies meetingForm.KeepsDates. It expands the series, so it runs before the store's lock is taken.
// A concurrent change of a date raises the sequence, and saving then fails.
func (s *Server) checkDiscardedDates(ctx context.Context, was persist.Meeting, form meetingForm, addresses []string) error {
	if !form.KeepsDates || form.Sequence != was.Sequence {
		return nil
	}
	whole, err := s.schedule.LoadSeries(ctx, was)
	if err != nil || len(whole.Exceptions) == 0 {
		return bridge.IgnoreCode(err, bridge.NotFound)
	}
	changed := was
	if err := form.applyTo(&changed, addresses); err != nil {
		return err
	}
	discarded, err := whole.ListDiscarded(changed, time.Now())
	if len(discarded) == 0 {
		return err
	}
	var refusal discardError
	for _, m := range discarded {
		refusal.dates = append(refusal.dates, describeDate(m))
	}
	return refusal
}

func (s *Server) loadOwnSeries(ctx context.Context, r *request) (series.Recurring, error) {
	m, err := s.loadOwnMeeting(ctx, r)
	if err != nil {
		return series.Recurring{}, err
	}
	return s.schedule.LoadSeries(ctx, m)
}

// listDates lists the instances that have not ended, by their original start.
func (s *Server) listDates(ctx context.Context, r *request) (any, error) {
	whole, err := s.loadOwnSeries(ctx, r)
	if err != nil {
		return nil, err
	}
	var doc listDoc[dateDoc]
	after, _ := time.Parse(time.RFC3339, r.FormValue("after")) // zero for the first page
	for start := range whole.Schedule.Starts() {
		m := whole.Instance(start)
		if !start.After(after) || m.Ends.At.Before(time.Now()) {
			continue
		}
		if len(doc.Items) == pageSize {
			doc.Next = doc.Items[pageSize-1].Date.Format(time.RFC3339)
			break
		}
		doc.Items = append(doc.Items, describeDate(m))
	}
	return doc, nil
}

// changeDate cancels an instance for DELETE. For PUT, it moves the instance, and restores a cancelled one.
func (s *Server) changeDate(ctx context.Context, r *request) (any, error) {
	whole, err := s.loadOwnSeries(ctx, r)
	if err != nil {
		return nil, err
	}
	date, err := time.Parse(time.RFC3339, r.PathValue("date"))
	if err != nil || !whole.Schedule.Has(date) {
		return nil, errNotFound("date")
	}
	change := series.Change{Cancelled: new(r.Method == http.MethodDelete)}
	if !*change.Cancelled {
		var form dateDoc
		if err := r.decode(&form); err != nil {
			return nil, err
		}
		if err := checkPeriod(form.Starts, form.Ends, true); err != nil {
			return nil, err
		}
		if was := whole.Instance(date); !form.Starts.Equal(was.Starts.At) || !form.Ends.Equal(was.Ends.At) {
			change.Starts = persist.Moment{At: form.Starts, Zone: whole.Starts.Zone}
			change.Ends = persist.Moment{At: form.Ends, Zone: whole.Starts.Zone}
		}
	}
	return describeSaved(s.schedule.ChangeInstance(ctx, s.actor(r), whole, date, change))
}
