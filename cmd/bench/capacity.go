package bench

import (
	"fmt"
	"runtime"
	"strings"

	"dragoman/media/port"
)

const (
	cpuBudget      = 0.7  // share of the cores for forwarding; the rest is for signalling and bursts
	maxLoss        = 0.01 // above this loss rate a run measures overload, not cost
	packetOverhead = 68   // bytes: IPv4 20, UDP 8, RTP with extensions 24, SRTP tag 16
)

// forwardingCores returns the number of cores that an engine forwards on. The portable engine has one loop.
func forwardingCores(engine string) int {
	if engine == "portable" || runtime.GOOS != "linux" {
		return 1
	}
	return min(runtime.NumCPU(), runtime.GOMAXPROCS(0), port.LoopsMost)
}

// capacity is a result scaled linearly to 70 % of those cores.
type capacity struct {
	people  int     // receiving participants, in rooms like the scenario's
	memory  int     // bytes of memory needed
	bitrate float64 // outbound bit/s
}

// estimate returns the capacity, or the zero value if the result does not allow an estimate.
func (r Result) estimate() capacity {
	if r.CPU <= 0 || r.Subscribers == 0 || float64(r.Lost) > maxLoss*float64(r.Received) {
		return capacity{}
	}
	people := twoDigits(int(cpuBudget * float64(r.Cores*r.Subscribers) * r.Elapsed.Seconds() / r.CPU.Seconds()))
	scale := float64(people) / float64(r.Subscribers)
	return capacity{
		people:  people,
		memory:  r.Idle + int(scale*float64(max(0, r.Memory-r.Idle))),
		bitrate: scale * 8 * float64(r.Bytes+packetOverhead*r.Received) / r.Elapsed.Seconds(),
	}
}

// twoDigits rounds down to two significant digits, so that an estimate does not look like a measurement.
func twoDigits(n int) int {
	if n < 100 {
		return n
	}
	return 10 * twoDigits(n/10)
}

func (r Report) writeCapacity(b *strings.Builder) {
	var rows strings.Builder
	for _, x := range r {
		switch c := x.estimate(); {
		case x.Subject != subjectDragoman || x.Scenario.Joins > 0:
		case c.people == 0:
			fmt.Fprintf(&rows, "  %-26s no estimate: the host was overloaded, or --duration was too short\n", x.Scenario.Name)
		default:
			fmt.Fprintf(&rows, "  %-26s about %6d participants, given %6d MiB and %6.0f Mbit/s outbound\n", x.Scenario.Name, c.people, c.memory>>20, c.bitrate/1e6)
		}
	}
	if rows.Len() > 0 {
		fmt.Fprintf(b, "\nEstimated capacity of this host for such rooms, at %.0f %% of its CPU (cores: %d)\n%s"+
			"Extrapolated from forwarding over loopback; a network card, TURN and packet loss cost more.\n", 100*cpuBudget, r[0].Cores, &rows)
	}
}
