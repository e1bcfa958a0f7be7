package pace

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"
)

func TestGate(t *testing.T) {
	g := Gate{stat: func() string { return "" }} // whatever else the machine does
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

// Other processes count, unless they have a low priority.
func TestGateOnABusyMachine(t *testing.T) {
	for name, tt := range map[string]struct {
		user, nice, idle int
		open             bool
	}{"idle": {0, 0, 50, true}, "humble": {10, 40, 0, true}, "busy": {50, 0, 0, false}} {
		t.Run(name, func(t *testing.T) {
			n := 0
			g := Gate{stat: func() string {
				n++
				return fmt.Sprintln("cpu ", n*tt.user, n*tt.nice, 0, n*tt.idle, 0, 0, 0, 0, 0, 0)
			}}
			first := g.Enter(t.Context())
			wait := time.Second / 2
			if tt.open {
				wait = Patience()
			}
			ctx, cancel := context.WithTimeout(t.Context(), wait)
			defer cancel()
			if g.Enter(ctx)(); (ctx.Err() == nil) != tt.open {
				t.Errorf("a second one: %v", ctx.Err())
			}
			first()
			g.Enter(t.Context())() // one at a time always may
		})
	}
}
