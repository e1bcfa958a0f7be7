package recorder

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	progressInterval = time.Second
	// progressRefresh is the longest time between two updates of an Ending entry. Applications give up a recording whose
	// Updated is some minutes old, and one step can take longer.
	progressRefresh = 15 * time.Second
)

// setProgress sets the function that measures the current step.
func (j *job) setProgress(measure func() recording.Progress) { j.progress.Store(&measure) }

// storeProgress stores the progress after each notable change and each progressRefresh, until stop is called.
func (j *job) storeProgress() (stop func()) {
	var stored recording.Progress
	j.setProgress(func() (none recording.Progress) { return none })
	return repeat(j.ctx, progressInterval, func(context.Context) {
		p := (*j.progress.Load())()
		isAlike := p.Step == stored.Step && math.Abs(p.Done-stored.Done) < 0.01 && (p.Remaining-stored.Remaining).Abs() <= stored.Remaining/10
		if isAlike && (j.background || time.Since(j.current().Updated) < progressRefresh) {
			return
		}
		if j.save(func(e *recording.Entry) { e.Progress = p }) == nil {
			stored = p
		}
	})
}

// repeat calls f after each interval, until ctx ends or stop is called. stop waits for f.
func repeat(ctx context.Context, interval time.Duration, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var task sync.WaitGroup
	task.Go(func() {
		for bridge.Sleep(ctx, interval) {
			f(ctx)
		}
	})
	return func() {
		cancel()
		task.Wait()
	}
}

// meter counts transferred bytes. The S3 client reports them with Read, and a copy with Write.
type meter struct{ atomic.Int64 }

func (m *meter) Read(p []byte) (int, error) { return m.Write(p) }

func (m *meter) Write(p []byte) (int, error) {
	m.Add(int64(len(p)))
	return len(p), nil
}

// startTransfer makes the transfer of files the job's current step.
func (j *job) startTransfer(step recording.Step, files []recording.File) *meter {
	m, start, total := &meter{}, time.Now(), int64(1)
	for _, file := range files {
		total += file.Size
	}
	j.setProgress(func() recording.Progress {
		p := recording.Progress{Step: step, Done: min(1, float64(m.Load())/float64(total))}
		if p.Done >= 0.001 {
			p.Remaining = time.Duration(float64(time.Since(start)) * (1 - p.Done) / p.Done)
		}
		return p
	})
	return m
}
