package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/naming"
	"dragoman/dialects/transcript/quirks"
)

// Lesson is the result of Learn.
type Lesson struct {
	Script *transcript.Script
	Runs   int // number of times the script was played
	IDs    int // values that turned out to be IDs
	Free   int // values that vary between runs and now match anything
	Orders int // frames that arrive in no fixed order
	Unsure int // steps removed because their frame does not always arrive
	// Notes has a line for each value, frame and kind of media that the script no longer requires.
	Notes []string
}

// learner holds the state of Learn.
type learner struct {
	Lesson
	reports []*Report // the runs since an ID was last captured

	credentials []string // the values of the script's secrets
}

// maxRunsFactor limits Learn to this multiple of the requested number of stable runs, plus one.
const maxRunsFactor = 6

// Learn plays a script against the server it was recorded from, until runs consecutive runs find no new
// difference. Variation between runs is not part of the protocol: varying IDs are captured, and other varying
// values and frame orders are no longer checked. The remainder is the server's stable behaviour, which the
// resulting script requires, including the order of frames.
//
// Learn fails if a run has a refusal, an unexpected error, a hang-up or no media, if an essential frame is missing, and
// if all runs differ from the script in the same way. It passes over findings that play marks as accepted. It never
// changes s. The result defines each variable that it uses, and names the captured ones after their participants.
func Learn(ctx context.Context, s *transcript.Script, runs int, play func(context.Context, *transcript.Script, Options) *Report) (*Lesson, error) {
	s, err := cloneWithLines(s)
	if err != nil {
		return nil, err
	}
	l, options := &learner{Lesson: Lesson{Script: s}}, Options{keep: true, stopAtRefusal: true}
	l.relaxOptional()
	var last error // the latest difference
	for same, stuck := 0, 0; same < runs; {
		switch {
		case stuck > runs+1: // a value with few alternatives may repeat by chance
			return nil, fmt.Errorf("the server differed from the recording in %d runs, and the difference is not random variation: %w", stuck, last)
		case l.Runs == (runs+1)*maxRunsFactor:
			return nil, errors.Join(fmt.Errorf("the server's responses are still changing after %d runs", l.Runs), last)
		}
		r := play(ctx, l.Script, options)
		l.Runs++
		changed, err := l.applyReport(r)
		last = cmp.Or(r.Failure(), last)
		restored, undefined := l.restoreCaptures()
		switch {
		case err != nil, undefined != nil:
			return nil, cmp.Or(err, undefined)
		case changed, restored:
			same, stuck = 0, 0
		case r.stopped: // by an accepted finding
			options.stopAtRefusal = false
		case !r.Same():
			same, stuck = 0, stuck+1
		default:
			same++
		}
	}
	l.Script.Learned = l.Runs
	naming.Captures(l.Script, l.credentials)
	if l.Script, err = transcript.Clone(l.Script); err != nil {
		return nil, err
	}
	return &l.Lesson, nil
}

// cloneWithLines copies a script. If it was read from a file, the copy keeps the line numbers.
func cloneWithLines(s *transcript.Script) (*transcript.Script, error) {
	out, err := transcript.Clone(s)
	if err != nil {
		return nil, err
	}
	line := 1
	for i := range out.Steps {
		line = max(line+1, s.Steps[i].Line)
		out.Steps[i].Line = line
	}
	return out, nil
}

// changedValue is a value that differed from the script in one run.
type changedValue struct {
	line     int
	key      string
	was, now any
	at       time.Time
}

// place identifies the value's position in the script.
func (p changedValue) place() string {
	return fmt.Sprint(p.line, " ", p.key, " ", transcript.Stringify(p.was))
}

// summary returns the received value for comparing runs. It omits the items of lists and objects, whose IDs always
// differ.
func (p changedValue) summary() string {
	switch now := p.now.(type) {
	case []any:
		return fmt.Sprint(len(now), " items")
	case map[string]any:
		return fmt.Sprint(len(now), " members")
	}
	return transcript.Show(p.now)
}

// isTime reports whether the received value is a date that depends on the time of the run.
func (p changedValue) isTime() bool {
	const year = 366 * 24 * time.Hour
	at, ok := transcript.ParseTimestamp(p.now)
	return ok && at.Sub(p.at).Abs() < year
}

// applyReport relaxes the script according to one run and reports whether it changed anything.
func (l *learner) applyReport(r *Report) (changed bool, err error) {
	if r.Err != nil {
		return false, r.Err
	}
	l.credentials = findCredentials(r)
	for i := range r.Findings {
		if f := &r.Findings[i]; f.Problem == Refused {
			delete(r.heard, f.Line)
		}
	}
	if ids := l.findIDs(l.changedValues(r)); len(ids) > 0 {
		for _, p := range ids {
			l.IDs++
			l.captureID(p, l.newVariable())
		}
		l.reports = nil
		return true, nil // the other differences may result from sending the recorded IDs
	}
	if err := checkRun(r); err != nil || r.stopped {
		return false, err
	}
	l.reports = append(l.reports, r)
	values, media := l.relaxValues(), l.relaxMedia(r)
	return l.relaxFrames(r) || values || media, nil
}

// changedValues returns the values of a run that differ from the script.
func (l *Lesson) changedValues(r *Report) (all []changedValue) {
	l.replaceChanged(r, func(p changedValue) any {
		all = append(all, p)
		return p.was
	})
	return all
}

// relaxValues stops checking the values that differ between runs, and reports whether there were any.
func (l *learner) relaxValues() bool {
	seen := make([]map[string]string, len(l.reports))
	for i, r := range l.reports {
		seen[i] = map[string]string{}
		for _, p := range l.changedValues(r) {
			seen[i][p.place()] += p.summary()
		}
	}
	before := l.Free
	for i, r := range l.reports {
		l.replaceChanged(r, func(p changedValue) any {
			varies := p.now == reordered{} || p.isTime()
			for j, other := range l.reports {
				varies = varies || other.heard[p.line] != nil && seen[j][p.place()] != seen[i][p.place()]
			}
			if !varies || quirks.IsOutcome(p.key) {
				return p.was
			}
			l.Free++
			l.notef(p.line, "%s varies", cmp.Or(p.key, "the message"))
			if now := transcript.TimePattern(p.now, p.at); now != nil && len(transcript.Match(now, p.now, nil, p.at)) == 0 {
				return now
			}
			return transcript.MatcherOf("$any", true)
		})
	}
	return l.Free > before
}

// relaxOptional stops requiring the fields whose presence depends on timing. All runs may have them by chance.
func (l *Lesson) relaxOptional() {
	d, anything := quirks.Of(l.Script.Dialect), transcript.MatcherOf("$any", true)
	for _, s := range l.Script.Steps {
		transcript.ForEachObject(s.Msg.V, func(m map[string]any) {
			for key, pattern := range m {
				if d.IsOptional(key) && transcript.Equal(pattern, anything) {
					m[key] = transcript.MatcherOf("$maybe", anything)
					l.notef(s.Line, "%s may be absent", key)
				}
			}
		})
	}
}

// relaxMedia stops requiring one kind of media on a peer connection that receives only the other kind, and reports
// whether there was any.
func (l *Lesson) relaxMedia(r *Report) (found bool) {
	for i := range r.Findings {
		if f := &r.Findings[i]; f.gap != nil && f.gap.Partial {
			l.Script.Idle, found = append(l.Script.Idle, f.gap.name()), true
			l.Notes = append(l.Notes, fmt.Sprintf("%s receives no %s", f.Who, f.Want))
		}
	}
	return found
}

func (l *Lesson) notef(line int, format string, args ...any) {
	l.Notes = append(l.Notes, fmt.Sprintf("line %d: ", line)+fmt.Sprintf(format, args...))
}

// relaxFrames marks reordered frames as free, extends the timeout of late frames and removes the steps of missing
// frames. It reports whether there were any.
func (l *Lesson) relaxFrames(r *Report) (found bool) {
	var gone []*Finding
	for i := range r.Findings {
		f := &r.Findings[i]
		switch s := stepAt(l.Script, f.Line); {
		case s == nil || f.Accepted != "":
		case f.Kind == transcript.Reordered && !s.Free:
			s.Free, found = true, true
			l.Orders++
		case f.Kind == transcript.Late:
			s.Within, found = max(2*s.Within, transcript.Duration(2*tryTimeout)), true
		case isMissingFrame(f, s):
			gone = append(gone, f)
		}
	}
	if found {
		return true
	}
	for _, f := range gone {
		l.Unsure++
		l.notef(f.Line, "%s does not always receive %s", f.Who, f.Frame)
		l.Script.Steps = slices.DeleteFunc(l.Script.Steps, func(s transcript.Step) bool { return s.Line == f.Line })
	}
	return len(gone) > 0
}

// replaceChanged compares all received messages with the script and replaces each differing value with the result
// of differ.
func (l *Lesson) replaceChanged(r *Report, differ func(changedValue) any) {
	for i := range l.Script.Steps {
		s := &l.Script.Steps[i]
		heard, at := r.heard[s.Line], r.heardAt[s.Line]
		w := &patternWalker{vars: r.vars, at: at, differ: func(key string, was, now any) any { return differ(changedValue{s.Line, key, was, now, at}) }}
		for j, v := range heard {
			switch {
			case transcript.StepKind(s) == "http" && s.Expect != nil && s.Expect.Body.Set:
				s.Expect.Body.V = w.value("", s.Expect.Body.V, v)
			case transcript.StepKind(s) == "http" && s.Expect != nil && s.Expect.Text.Set:
				s.Expect.Text.V = w.value("", s.Expect.Text.V, v)
			case s.AnyOrder != nil && j < len(s.AnyOrder):
				s.AnyOrder[j].V = w.value("", s.AnyOrder[j].V, v)
			case s.Text.Set:
				s.Text.V = w.value("", s.Text.V, v)
			case s.Msg.Set:
				s.Msg.V = w.value("", s.Msg.V, v)
			}
		}
	}
}
