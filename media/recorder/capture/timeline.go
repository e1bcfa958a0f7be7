package capture

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// maxOverlap is how long a part is still used after the next one has started. A node that hung ends its part late.
	maxOverlap = 3 * time.Second
	// maxTail is how much of a part's end an overlapping part replaces. The end lacks the media that was still in transit.
	maxTail = 500 * time.Millisecond
)

// Timeline maps wall-clock time to the time in a composed recording, which has neither pauses nor gaps between parts.
type Timeline struct {
	Spans    []Span `json:"spans"`
	Speakers []Turn `json:"speakers,omitempty"`
	Gaps     []Gap  `json:"gaps,omitempty"`
}

// Span is a period that the result has without a cut.
type Span struct {
	Start  time.Time     `json:"start"`
	At     time.Duration `json:"at"` // of Start, in the result
	Length time.Duration `json:"length"`
}

// Turn is a change of the speaker.
type Turn struct {
	At          time.Duration        `json:"at"` // in the result
	Participant bridge.ParticipantID `json:"participant"`
	Name        string               `json:"name"`
}

// ReadTimeline returns the timeline that Compose gives the captures in dirs. Of ended ones, it needs only the indexes.
func ReadTimeline(dirs ...string) (*Timeline, error) {
	parts, err := readParts(dirs)
	if err != nil {
		return nil, err
	}
	return newTimeline(selectClips(parts)), nil
}

// Duration returns the length of the result.
func (l *Timeline) Duration() time.Duration {
	if len(l.Spans) == 0 {
		return 0
	}
	last := l.Spans[len(l.Spans)-1]
	return last.At + last.Length
}

// Position returns the place of t in the result. If t was not recorded, that is the place of the cut.
func (l *Timeline) Position(t time.Time) (at time.Duration, recorded bool) {
	for _, s := range l.Spans {
		if offset := t.Sub(s.Start); offset < s.Length {
			return s.At + max(offset, 0), offset >= 0
		}
	}
	return l.Duration(), false
}

// part is one of the captures of a recording.
type part struct {
	*Index
	begin    time.Time // Start, on a clock that all parts share
	dir      string
	relative string // dir, as seen from the working directory of a composition
}

// clip is a period of a part that the result has. Its times are multiples of audioFrame.
type clip struct {
	part     *part
	from, to time.Duration // in the part
	at       time.Duration // in the result
}

// readParts returns the captures in the order of their start. It skips those without a valid index, unless none is left.
func readParts(dirs []string) (parts []*part, err error) {
	var skipped error
	for _, dir := range dirs {
		switch p, err := readPart(dir); {
		case err == nil:
			parts = append(parts, p)
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, errInvalidIndex):
			skipped = err
		default:
			return nil, err
		}
	}
	if len(parts) == 0 {
		return nil, permanentError{cmp.Or(skipped, errNothingCaptured)}
	}
	lacksStoreTime := slices.ContainsFunc(parts, func(p *part) bool { return p.Events[0].StoreTime.IsZero() })
	for _, p := range parts {
		p.begin = p.Events[0].StoreTime
		if lacksStoreTime {
			p.begin = p.Start
		}
	}
	slices.SortStableFunc(parts, func(a, b *part) int { return a.begin.Compare(b.begin) })
	return parts, nil
}

// readPart reads a capture's index. A capture that could not be repaired lasts as long as its audio.
func readPart(dir string) (*part, error) {
	x, err := ReadIndex(dir)
	if err == nil && !x.Ended && x.HasMix {
		err = readAudioFile(filepath.Join(dir, MixFile), func(at time.Duration, _ []byte) bool {
			x.Duration = max(x.Duration, at+audioFrame)
			return true
		})
	}
	if errors.Is(err, errDamaged) { // the composition reports it
		err = nil
	}
	return &part{Index: x, dir: dir}, err
}

// selectClips cuts out the pauses. In an overlap it prefers the earlier part, because the later one waits for key frames.
func selectClips(parts []*part) (clips []clip) {
	if used := slices.DeleteFunc(slices.Clone(parts), (*part).isEmpty); len(used) > 0 {
		parts = used
	}
	var at time.Duration
	covered := parts[0].begin
	for i, p := range parts {
		first, last := max(covered.Sub(p.begin), 0), p.Duration
		if i+1 < len(parts) {
			next := parts[i+1].begin.Sub(p.begin)
			last = min(last-min(max(last-next, 0)/4, maxTail), next+maxOverlap)
		}
		if last = last.Truncate(audioFrame); last <= first {
			continue
		}
		covered = p.begin.Add(last)
		for _, c := range p.unpausedClips() {
			c.from, c.to, c.at = max(c.from, first).Truncate(audioFrame), min(c.to, last).Truncate(audioFrame), at
			if c.to > c.from {
				clips, at = append(clips, c), at+c.to-c.from
			}
		}
	}
	return clips
}

// isEmpty reports whether a part has neither media nor a pause.
func (p *part) isEmpty() bool {
	return !slices.ContainsFunc(p.Events, func(e Event) bool { return e.Type == EventFile || e.Type == EventPause })
}

func (p *part) unpausedClips() []clip {
	clips := []clip{{part: p, to: forever}}
	for _, e := range p.Events {
		switch last := &clips[len(clips)-1]; {
		case e.Type == EventPause && last.to == forever:
			last.to = e.at()
		case e.Type == EventResume && last.to != forever:
			clips = append(clips, clip{part: p, from: e.at(), to: forever})
		}
	}
	return clips
}

func newTimeline(clips []clip) *Timeline {
	l := &Timeline{Gaps: findGaps(clips)}
	names := map[bridge.ParticipantID]string{}
	var events []Event
	for i, c := range clips {
		l.Spans = append(l.Spans, Span{Start: c.part.Start.Add(c.from), At: c.at, Length: c.to - c.from})
		if i == 0 || clips[i-1].part != c.part {
			events = withoutShortTurns(c.part.Events)
		}
		for ; len(events) > 0 && events[0].at() < c.to; events = events[1:] {
			switch e := &events[0]; e.Type {
			case EventSource:
				names[e.Participant] = e.Name
			case EventSpeaker:
				l.addTurn(Turn{At: c.at + max(e.at()-c.from, 0), Participant: e.Participant, Name: names[e.Participant]})
			}
		}
	}
	return l
}

// addTurn appends a change of the speaker. Of several changes within one cut, the last stays.
func (l *Timeline) addTurn(t Turn) {
	if n := len(l.Speakers); n > 0 && l.Speakers[n-1].At == t.At {
		l.Speakers = l.Speakers[:n-1]
	}
	if n := len(l.Speakers); n == 0 || l.Speakers[n-1].Participant != t.Participant {
		l.Speakers = append(l.Speakers, t)
	}
}
