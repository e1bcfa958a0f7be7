package recorder

import (
	"context"
	"fmt"
	"time"

	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// work is a mix or a composition. Each of its workers takes turns in the service's queue.
type work struct {
	queue     *queue
	ctx       context.Context // ends if the disk is full or a step hangs
	turns     []*turn         // by worker
	watchdogs []*time.Timer   // likewise
	limit     time.Duration   // for one step
}

// startWork prepares the work on a recording of a length. The caller must call stop.
func (s *Service) startWork(ctx context.Context, workers int, length time.Duration) (_ *work, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stopWatching := s.watchWorkSpace(ctx, cancel)
	w := &work{queue: &s.queue, ctx: ctx, limit: time.Hour + 20*length} // a step gets only idle CPU time
	for range workers {
		watchdog := time.AfterFunc(w.limit, func() { cancel(fmt.Errorf("a step has not finished within %s", w.limit.Round(time.Minute))) })
		watchdog.Stop()
		w.turns, w.watchdogs = append(w.turns, &turn{work: w}), append(w.watchdogs, watchdog)
	}
	return w, func() {
		for worker := range workers {
			w.leave(worker)
		}
		stopWatching()
		cancel(nil)
	}
}

// awaitTurn returns when a worker may run its next step.
func (w *work) awaitTurn(worker int, remaining time.Duration) error {
	w.watchdogs[worker].Stop()
	defer w.watchdogs[worker].Reset(w.limit)
	return w.queue.await(w.ctx, w.turns[worker], remaining)
}

func (w *work) leave(worker int) {
	w.watchdogs[worker].Stop()
	w.queue.leave(w.turns[worker])
}

// measure returns a function for job.setProgress.
func (w *work) measure(step recording.Step, p capture.Progress) func() recording.Progress {
	return func() recording.Progress {
		wait, runs := w.queue.estimateWait(w)
		if !runs {
			return recording.Progress{Step: recording.Queued, Done: p.Done, Remaining: wait + p.Remaining}
		}
		return recording.Progress{Step: step, Done: p.Done, Remaining: p.Remaining}
	}
}

// mixAudio writes the mixes that parts lack. If there is nothing to mix, it does not wait, and succeeds on a full disk too.
func (j *job) mixAudio(parts []string) error {
	w, stop := j.service.startWork(j.ctx, 1, time.Minute)
	defer stop()
	return capture.Mix(w.ctx, capture.MixOptions{Program: j.service.cfg.MixProgram, Progress: func(p capture.Progress) error {
		j.setProgress(w.measure(recording.Mixing, p))
		return w.awaitTurn(0, p.Cost)
	}}, parts...)
}
