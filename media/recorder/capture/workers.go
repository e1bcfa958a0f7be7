package capture

import (
	"context"
	"sync"
	"time"
)

// pieceList hands out pieces to the workers of a composition.
type pieceList struct {
	mu      sync.Mutex
	pieces  []*piece
	workers int // that have not finished
}

// take returns the next piece. If there is none, the worker has finished, and isLast reports whether all have.
func (l *pieceList) take() (p *piece, isLast bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pieces) == 0 {
		l.workers--
		return nil, l.workers == 0
	}
	p, l.pieces = l.pieces[0], l.pieces[1:]
	return p, false
}

// renderConcurrently encodes pieces, and stops at the first error. The worker that finishes last keeps its turn for the
// final step, and is returned.
func (c *composer) renderConcurrently(ctx context.Context, pieces []*piece) (lastWorker int, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.meter.workers = max(1, min(c.opts.Workers, len(pieces)))
	list := &pieceList{pieces: pieces, workers: c.meter.workers}
	var all sync.WaitGroup
	for worker := range c.meter.workers {
		all.Go(func() {
			isLast, err := c.runWorker(ctx, worker, list)
			if err != nil {
				cancel(err)
			}
			if isLast {
				lastWorker = worker
			} else if c.opts.Finished != nil {
				c.opts.Finished(worker)
			}
		})
	}
	all.Wait()
	return lastWorker, context.Cause(ctx)
}

func (c *composer) runWorker(ctx context.Context, worker int, list *pieceList) (isLast bool, err error) {
	for {
		p, isLast := list.take()
		if p == nil {
			return isLast, nil
		}
		if err := c.meter.report(worker); err != nil {
			return false, err
		}
		start := time.Now()
		p.worker = worker
		if p.warnings, err = c.renderPiece(ctx, *p); err != nil {
			return false, err
		}
		if err := c.storePiece(*p); err != nil {
			return false, err
		}
		c.meter.add(c.estimateCost(*p), time.Since(start))
	}
}
