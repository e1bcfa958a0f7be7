package pace

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// Spare watches the machine for a second, and returns how many of its cores have had nothing to do
// but what has a low priority; all, where the system does not say.
func Spare() float64 {
	spare := watch(nil)
	<-time.After(time.Second)
	return spare()
}

// watch returns what tells how many cores were spare since. stat returns /proc/stat; nil: the real one.
func watch(stat func() string) func() float64 {
	if stat == nil {
		stat = func() string {
			text, _ := os.ReadFile("/proc/stat") // only Linux has it
			return string(text)
		}
	}
	spareBefore, allBefore := ticks(stat())
	return func() float64 {
		cores := float64(runtime.NumCPU())
		if spare, all := ticks(stat()); all > allBefore {
			return cores * (spare - spareBefore) / (all - allBefore)
		}
		return cores
	}
}

// ticks reads for how long all cores together were spare, and have run (proc_stat(5)).
func ticks(stat string) (spare, all float64) {
	var user, nice, system, idle, disk, irq, soft, stolen float64
	if _, err := fmt.Sscan(stat, new(string), &user, &nice, &system, &idle, &disk, &irq, &soft, &stolen); err != nil {
		return 0, 0
	}
	spare = nice + idle + disk
	return spare, spare + user + system + irq + soft + stolen
}
