// Package load plays many copies of a transcript concurrently, and measures how long the server takes for their clients.
//
// Each copy is a meeting in a room of its own, at the recorded pace, with all checks of a replay:
//
//	report, err := load.Run(ctx, script, []transcript.World{node}, load.Options{
//		Copies: 100, Ramp: 10 * time.Second, NoMedia: true,
//		Replay: transcript.Options{Admin: media.Admin(adminURL, adminKey)},
//	})
//	if err != nil {
//		t.Fatal(err)
//	}
//	if err := report.Failure(); err != nil {
//		t.Errorf("%v\n%s", err, report)
//	}
//
// Memory grows with the copies that run at the same time, and not with those that have ended.
package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"dragoman/dialects/asn"
	"dragoman/dialects/transcript"
	"dragoman/e2e/stage"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/replay"
)

// MaxCopies is the upper limit of Options.Copies.
const MaxCopies = 100_000

const (
	defaultTimeout   = 10 * time.Minute
	progressInterval = 2 * time.Second
)

// Options configures Run.
type Options struct {
	// Copies is the number of meetings, at least 1.
	Copies int
	// Ramp is the time from the start of the first copy to that of the last. 0 starts all together.
	Ramp time.Duration
	// Timeout limits each copy, in addition to its recorded length. 0 means ten minutes.
	Timeout time.Duration
	// NoMedia plays only the signalling: no client sends or subscribes to audio or video.
	// Report.Unchecked lists the steps that this omits.
	NoMedia bool
	// Replay configures each copy. Run sets Pace and Nodes. Its functions are called concurrently.
	Replay replay.Options
	// Progress is called every two seconds; may be nil.
	Progress func(Counts)
}

// Run plays the copies, and returns after all have ended and deleted their rooms. The copies start on the targets in
// turn, and the clients of a tapped meeting are spread over all of them.
//
// The error means that no copy was started, for example because the copies would share a room. If ctx ends, Run stops
// the copies and returns the report so far.
func Run(ctx context.Context, script *transcript.Script, targets []replay.World, o Options) (*Report, error) {
	r := &run{Options: o, targets: targets, tally: newTally(o.Copies)}
	if err := r.prepare(script); err != nil {
		return nil, err
	}
	start := time.Now()
	var copies, watchers sync.WaitGroup
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	var generator Generator
	watchers.Go(func() { generator = watchGenerator(watching) })
	watchers.Go(func() { r.reportProgress(watching) })
	for i := range o.Copies {
		if !sleepUntil(ctx, start.Add(o.Ramp/time.Duration(max(1, o.Copies-1))*time.Duration(i))) {
			break
		}
		r.tally.start()
		copies.Go(func() { r.playCopy(ctx, i) })
	}
	copies.Wait()
	stop()
	watchers.Wait()
	report := r.tally.report(generator)
	report.Took, report.Steps, report.Unchecked = Duration(time.Since(start)), len(script.Steps), append([]int{}, r.unchecked...)
	report.NoMedia = o.NoMedia
	return report, nil
}

type run struct {
	Options
	script    *transcript.Script // shared by the copies, which do not modify it
	unchecked []int
	targets   []replay.World
	tally     *tally
}

func (r *run) checkOptions() error {
	switch {
	case r.Copies < 1 || r.Copies > MaxCopies:
		return fmt.Errorf("invalid number of copies %d: expected 1 to %d", r.Copies, MaxCopies)
	case r.Ramp < 0 || r.Timeout < 0:
		return errors.New("the ramp and the timeout must not be negative")
	case len(r.targets) == 0:
		return errors.New("a load run needs a target")
	case r.NoMedia && r.Replay.Strict:
		return errors.New("a run without media cannot be strict, because the server's frames then differ from the recording")
	}
	return nil
}

func (r *run) prepare(s *transcript.Script) (err error) {
	if err := r.checkOptions(); err != nil {
		return err
	}
	if r.script, err = makeIndependent(s, r.Copies, r.Replay.Values); err != nil {
		return err
	}
	if err := cmp.Or(s.Check(), replay.CheckNeeds(s, r.Replay)); err != nil {
		return err
	}
	if r.NoMedia {
		if r.script, r.unchecked, err = replay.WithoutMedia(r.script); err != nil {
			return err
		}
	}
	r.Timeout = cmp.Or(r.Timeout, defaultTimeout) + replay.PacedTime(r.script)
	o := &r.Replay
	o.Pace, o.Checked, o.Logins = true, true, cmp.Or(o.Logins, &replay.Logins{})
	if o.Framer == nil && (s.Dialect == "asn" || s.Dialect == transcript.Meeting) {
		o.Framer = asn.Framer()
	}
	return nil
}

// makeIndependent returns a script that chooses new names each time it is played.
func makeIndependent(s *transcript.Script, copies int, values map[string]string) (*transcript.Script, error) {
	if !slices.ContainsFunc(s.Steps, func(s transcript.Step) bool { return s.T != 0 }) {
		var err error
		if s, err = s.Freshen(); err != nil {
			return nil, err
		}
	}
	if copies == 1 {
		return s, nil
	}
	hasRoom := s.Dialect != transcript.Meeting
	for i := range s.Steps {
		step := &s.Steps[i]
		if _, isSet := values[step.As]; isSet && step.Do == "fresh" {
			return nil, fmt.Errorf("the copies would share the variable %q of line %d: do not set it, or play one copy", step.As, step.Line)
		}
		hasRoom = hasRoom || step.Do == "fresh" && step.As == transcript.RoomVariable
	}
	switch {
	case !hasRoom:
		return nil, errors.New(`the copies would share a room: name it with the variable of a step {"do":"fresh","as":"room","like":"team"}`)
	case s.Room != nil && s.Room.Requires != "" && s.Room.Hosted == "":
		return nil, errors.New("the copies would share a room, because a replay cannot create one that requires an " + s.Room.Requires + ": play one copy")
	}
	return s, nil
}

func (r *run) playCopy(ctx context.Context, i int) {
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	o, first := r.Replay, i%len(r.targets)
	if o.Nodes = nil; r.script.Dialect == transcript.Meeting {
		o.Nodes = slices.Concat(r.targets[first+1:], r.targets[:first])
	}
	played := r.try(limited, r.targets[first], o)
	r.tally.add(played, ctx.Err() != nil && played.Err != nil)
}

func (r *run) try(ctx context.Context, w replay.World, o replay.Options) *replay.Report {
	if !r.NoMedia {
		return media.Try(ctx, r.script, w, o)
	}
	if o.Codecs == nil {
		o.Codecs = media.Codecs(r.script.Dialect)
	}
	return replay.WithRoomType(o, func(o replay.Options) *replay.Report {
		clients := stage.WithoutDevices(w)
		report := replay.Try(ctx, r.script, clients, o)
		if err := clients.Close(); report.Err == nil {
			report.Err = err
		}
		return report
	})
}

func (r *run) reportProgress(ctx context.Context) {
	for r.Progress != nil && sleepUntil(ctx, time.Now().Add(progressInterval)) {
		r.Progress(r.tally.progress())
	}
}

// sleepUntil reports whether ctx has lasted until a time.
func sleepUntil(ctx context.Context, end time.Time) bool {
	select {
	case <-time.After(time.Until(end)):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
