package port

import (
	"runtime"
	"sync"
)

// threads guards changes of GOMAXPROCS: a process may have several ports.
var threads sync.Mutex

// allowThreads lets n more threads run Go code at once, or fewer if n is negative.
//
// Go counts a loop that waits in the kernel as a thread that runs. Without a place of its own it
// would keep other goroutines waiting for up to 20 ms on an idle machine, and queue for a place
// itself when a packet comes.
func allowThreads(n int) {
	threads.Lock()
	defer threads.Unlock()
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0)+n, 1))
}
