package port

import (
	"runtime"
	"sync"
)

// threads guards changes of GOMAXPROCS: a process may have several ports.
var threads sync.Mutex

// allowThreads changes GOMAXPROCS by n, which may be negative.
//
// A loop that blocks in the kernel keeps its P. Without an extra P it would delay other goroutines by up to 20 ms
// on an idle host, and would itself wait for a P when a packet arrives.
func allowThreads(n int) {
	threads.Lock()
	defer threads.Unlock()
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0)+n, 1))
}
