package capture

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// crashTail is how much earlier than its capture a file may end after a crash.
const crashTail = 30 * time.Second

var trackNames = [...]string{bridge.Audio: recording.TrackAudio, bridge.Video: recording.TrackVideo}

// period is a part of a capture.
type period struct{ from, to time.Duration }

func (e *Event) end() time.Duration { return e.at() + time.Duration(e.Length)*time.Millisecond }

// toLoss converts an EventLoss of a capture with a start time.
func (e *Event) toLoss(start time.Time) recording.Loss {
	return recording.Loss{
		Participant: e.Participant, Name: e.Name, Screen: e.Screen, Track: e.Track,
		Start: start.Add(e.at()).UTC(), Length: e.end() - e.at(), Cause: e.Cause, Detail: e.Reason,
	}
}

// codecOrState returns the field Audio or Video.
func (e *Event) codecOrState(track string) string {
	if track == recording.TrackVideo {
		return e.Video
	}
	return e.Audio
}

// ReadLosses returns the losses of the captures in dirs, merged with Composition.Omitted, and with their names. With the
// options of a composition, it omits the video that the result would not have shown anyway.
func ReadLosses(opts *ComposeOptions, omitted []recording.Loss, dirs ...string) (losses []recording.Loss, _ error) {
	parts, err := readParts(dirs)
	if err != nil {
		return nil, err
	}
	isShown := func(*part, Event) bool { return true }
	if opts != nil {
		c := &composer{opts: *opts, parts: parts, clips: selectClips(parts)}
		c.planVideo()
		isShown = c.wouldShow
	}
	for i, p := range parts {
		last := forever
		if i+1 < len(parts) { // a node that hung has missed what its successor captured
			last = parts[i+1].begin.Sub(p.begin) + maxOverlap
		}
		for _, e := range append(p.listNotedLosses(), p.listMissingFiles()...) {
			e.Length = (min(e.end(), last) - e.at()).Milliseconds()
			if isLong := e.end()-e.at() >= MinLoss; (isLong || e.Cause == recording.Unreadable && e.Length > 0) && isShown(p, e) {
				losses = append(losses, e.toLoss(p.Start))
			}
		}
	}
	for _, l := range omitted {
		l.Name = findName(parts, l.Participant)
		losses = append(losses, l)
	}
	return recording.MergeLosses(losses), nil
}

// findName returns a participant's latest name.
func findName(parts []*part, id bridge.ParticipantID) (name string) {
	for _, p := range parts {
		for i := range p.Events {
			if e := &p.Events[i]; e.Type == EventSource && e.Participant == id {
				name = e.Name
			}
		}
	}
	return name
}

// listNotedLosses returns the latest event of each loss. A loss that a crash has interrupted lasts until the end.
func (x *Index) listNotedLosses() (all []Event) {
	type key struct {
		source int
		track  string
		millis int64
	}
	places := map[key]int{}
	for _, e := range x.losses {
		if e.Ongoing {
			e.Length = max(e.Length, x.Duration.Milliseconds()-e.Millis)
		}
		k := key{e.Source, e.Track, e.Millis}
		if i, found := places[k]; found {
			all[i] = e
		} else {
			places[k], all = len(all), append(all, e)
		}
	}
	return all
}

// listMissingFiles returns the losses of the files that the index names, and the directory lacks.
func (x *Index) listMissingFiles() (all []Event) {
	exists := map[string]bool{}
	for _, f := range x.Files {
		exists[f.Name] = true
	}
	for _, e := range x.Events {
		if e.Type != EventFile || exists[e.File] {
			continue
		}
		for _, track := range trackNames {
			if lost := (period{e.at(), x.findFileEnd(e.Source, e.at())}); e.codecOrState(track) != "" && lost.to-lost.from >= MinLoss {
				all = append(all, x.describeUnreadable(e.Source, track, e.File, lost)...)
			}
		}
	}
	return all
}

// findFileEnd returns the time up to which a file of a source certainly has media.
func (x *Index) findFileEnd(source int, start time.Duration) time.Duration {
	for _, e := range x.Events {
		if e.Source == source && e.at() > start && (e.Type == EventFile || e.Type == EventRemove) {
			return e.at()
		}
	}
	if !x.Ended || x.Failure != "" {
		return x.Duration - crashTail
	}
	return x.Duration
}

// describeUnreadable returns an EventLoss for each part of a period in which a track was live.
func (x *Index) describeUnreadable(source int, track, file string, lost period) (all []Event) {
	var info Event
	add := func(until time.Duration) {
		if from, to := max(info.at(), lost.from), min(until, lost.to); info.codecOrState(track) == stateLive && from < to {
			all = append(all, Event{
				Millis: from.Milliseconds(), Type: EventLoss, Source: source, Participant: info.Participant, Name: info.Name, Screen: info.Screen,
				Track: track, Length: (to - from).Milliseconds(), Cause: recording.Unreadable, Reason: file,
			})
		}
	}
	for _, e := range x.Events {
		if e.Source == source && (e.Type == EventSource || e.Type == EventRemove) {
			add(e.at())
			info = e
		}
	}
	add(forever)
	return all
}

// wouldShow reports whether the result has a place for the media of a loss. A camera without video keeps its tile.
func (c *composer) wouldShow(in *part, loss Event) bool {
	isTile := loss.Track == recording.TrackVideo && !loss.Screen && loss.Cause != recording.Encrypted
	if !isTile || c.opts.Layout == Single || !slices.ContainsFunc(c.pieces, func(p piece) bool { return p.part == in }) {
		return true
	}
	for _, p := range c.pieces {
		for _, s := range p.shots {
			if shown := p.locate(s); p.part == in && s.Participant == loss.Participant && !s.Screen && shown.from < loss.end() && loss.at() < shown.to {
				return true
			}
		}
	}
	return false
}

// locate returns the time of a shot in the piece's part.
func (p *piece) locate(s shot) period {
	return period{p.from + p.duration(s.first), p.from + p.duration(s.end)}
}

// describeOmission returns the warning for a file whose video a piece lacks.
func describeOmission(file string) string {
	return "part of " + file + " cannot be read and was left out"
}

// listOmissions returns the losses of the finished pieces. It reads their warnings, which are stored with them.
func (c *composer) listOmissions() (losses []recording.Loss) {
	for _, p := range c.pieces {
		for _, s := range p.shots {
			if !slices.Contains(p.warnings, describeOmission(s.Video.file)) {
				continue
			}
			for _, e := range p.part.describeUnreadable(s.Video.source, recording.TrackVideo, s.Video.file, p.locate(s)) {
				losses = append(losses, e.toLoss(p.part.Start))
			}
		}
	}
	return recording.MergeLosses(losses)
}

// AddLosses adds a gap for each loss, unless a gap covers most of it.
func (l *Timeline) AddLosses(losses []recording.Loss) {
	for _, loss := range losses {
		covers := func(g Gap) bool {
			return g.Track == loss.Track && g.Start.Sub(loss.Start) < MinLoss/2 && loss.End().Sub(g.Start.Add(g.Length)) < MinLoss/2
		}
		if !slices.ContainsFunc(l.Gaps, covers) {
			l.Gaps = append(l.Gaps, Gap{Start: loss.Start, Length: loss.Length, Track: loss.Track})
		}
	}
}
