package main

import (
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// enough is how many cores parts need to run side by side. Of two cores, two threads get 1.3 at
// most beside one other that is busy.
const enough = 1.6

// ourCores returns how many cores two busy threads get, so that other programs count by their
// priority, and a container's quota counts, too. It is the best of some tries.
func ourCores() (most float64) {
	const tries, each = 4, time.Second / 2
	for i := 0; i < tries && most < enough; i++ {
		begin, before := time.Now(), used()
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				for time.Since(begin) < each {
					continue
				}
			})
		}
		both.Wait()
		most = max(most, float64(used()-before)/float64(time.Since(begin)))
	}
	return most
}

// used returns the CPU time of this process.
func used() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails for wrong arguments only
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// queue makes parts, and the packages in them, run one after another.
func queue(parts []part) {
	for i, p := range parts {
		args := slices.DeleteFunc(slices.Clone(p.args), func(arg string) bool { return strings.HasPrefix(arg, "-p=") })
		parts[i] = part{args: slices.Insert(args, 0, "-p=1")}
	}
}
