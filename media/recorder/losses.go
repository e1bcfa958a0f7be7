package recorder

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// liveLosses passes the losses of a job's captures to its entry, because a capture must not wait for the store.
type liveLosses struct {
	mu      sync.Mutex
	reports []capture.LossReport // the recording.MaxLosses longest
	changed bool
}

func (l *liveLosses) add(r capture.LossReport) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changed = true
	l.reports = slices.DeleteFunc(l.reports, func(o capture.LossReport) bool { return o.HasTrackOf(r.Loss) && o.Start.Equal(r.Start) })
	if r.Length >= capture.MinLoss {
		l.reports = append(l.reports, r)
		slices.SortStableFunc(l.reports, func(a, b capture.LossReport) int { return cmp.Compare(b.Length, a.Length) })
		l.reports = l.reports[:min(len(l.reports), recording.MaxLosses)]
	}
}

// take returns all reports, and whether they have changed since the previous call.
func (l *liveLosses) take() (reports []capture.LossReport, changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed, l.changed = l.changed, false
	return slices.Clone(l.reports), changed
}

// reportMediaLoss implements capture.Config.OnLoss.
func (j *job) reportMediaLoss(room string, r capture.LossReport) {
	j.losses.add(r)
	if r.IsFirst {
		j.logLoss(room, r.Loss)
	}
}

// logLoss omits the participant's name, which an erasure could not remove from the log.
func (j *job) logLoss(room string, l recording.Loss) {
	j.service.log.Warn("recording a track failed: it yields no media", "recording", j.id, "room", room, "participant", l.Participant,
		"track", l.Track, "screen", l.Screen, "since", l.Start.Truncate(time.Second), "cause", l.DescribeCause())
}

// storeLosses updates the entry of a running capture. earlier has the losses of the job's predecessors.
func (j *job) storeLosses(ctx context.Context, earlier []recording.Loss) {
	reports, changed := j.losses.take()
	if !changed {
		return
	}
	losses := slices.Clone(earlier)
	for _, r := range reports {
		losses = append(losses, r.Loss)
	}
	_ = j.service.cfg.Timelines.SaveNames(ctx, j.current().Recording, reports) // the finisher repeats it
	_ = j.save(func(e *recording.Entry) { e.Losses = withoutNames(recording.MergeLosses(losses)) })
}

// withoutNames keeps the names out of the job's entry, and so out of webhooks.
func withoutNames(losses []recording.Loss) []recording.Loss {
	losses = slices.Clone(losses)
	for i := range losses {
		losses[i].Name = ""
	}
	return losses
}

// listLosses sets the final losses. The indexes replace what the captures have reported.
func (f *finisher) listLosses() {
	var layout *capture.ComposeOptions
	if f.result != "" && !f.isCapturedResult() {
		layout = new(composeOptions(f.e.Request, ""))
	}
	losses, err := capture.ReadLosses(layout, f.e.Omitted, f.parts...)
	if err != nil { // captured files play without an index
		losses = f.was.Losses
	}
	f.named, f.e.Losses = losses, withoutNames(losses)
	for _, l := range f.e.Losses {
		if l.Cause == recording.Unreadable && !slices.ContainsFunc(f.logged, l.HasTrackOf) {
			f.logged = append(f.logged, l)
			f.logLoss(f.e.RoomName(), l)
		}
	}
	if len(losses) > 0 && len(f.e.Files) > 0 { // otherwise ReasonEmpty applies
		f.addReason(recording.ReasonMediaMissing)
	}
}

// saveNames takes names from the index only if the recording has a timeline, whose notes link them to accounts.
func (f *finisher) saveNames() error {
	reports, _ := f.losses.take()
	if !f.e.External {
		for _, l := range f.named {
			reports = append(reports, capture.LossReport{Loss: l})
		}
	}
	return f.service.cfg.Timelines.SaveNames(f.ctx, f.e.Recording, reports)
}

// withLossNames returns a recording as List does.
func (s *Service) withLossNames(ctx context.Context, r recording.Recording) (recording.Recording, error) {
	if len(r.Losses) == 0 {
		return r, nil
	}
	page, _, err := s.cfg.Store.List(ctx, recording.Filter{ID: r.ID})
	if len(page) > 0 {
		return page[0], nil
	}
	return r, err
}

// watchEncrypted passes the encrypted publications to the capture, which notes them as losses.
func (f *follower) watchEncrypted() {
	if f.capture == nil {
		return
	}
	gone := f.encrypted
	f.encrypted = map[bridge.PublicationID]capture.Source{}
	for _, pub := range f.session.ListEncrypted() {
		src := f.describeSource(pub)
		src.Encrypted = true
		if gone[pub.ID] != src {
			f.setSource(f.capture, src)
		}
		f.encrypted[pub.ID] = src
		delete(gone, pub.ID)
	}
	for id := range gone {
		f.capture.Remove(id)
	}
}
