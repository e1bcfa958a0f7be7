package pace

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"
)

func TestGate(t *testing.T) {
	var g Gate
	var work sync.WaitGroup
	busy, rest := context.WithCancel(t.Context())
	for range 20 * processors {
		work.Go(func() {
			for busy.Err() == nil {
				runtime.Gosched()
			}
		})
	}
	defer work.Wait()
	defer rest()
	defer g.Enter(t.Context())() // the first one does not wait

	short, cancel := context.WithTimeout(t.Context(), time.Second/2)
	defer cancel()
	if g.Enter(short)(); short.Err() == nil {
		t.Error("a second one comes in while work piles up")
	}

	rest()
	long, cancel := context.WithTimeout(t.Context(), Patience())
	defer cancel()
	if g.Enter(long)(); long.Err() != nil {
		t.Error("nobody comes in when there is nothing to do")
	}
}
