// Package bench measures the cost of media forwarding. Synthetic clients run in this process and the real engine
// in a child process, connected by loopback UDP.
//
// The child process is this program again. Its main function must call Engine first, which runs the engine if Run
// started the process and does nothing otherwise.
package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
)

// Scenario describes the rooms and participants of a measurement.
type Scenario struct {
	Name        string
	Publishers  int
	Subscribers int  // per room; they receive every publisher and publish nothing
	Meeting     bool // publishers also subscribe to each other
	Rooms       int  // number of identical rooms; 0 means 1
	Audio       bool // audio only
	Talkers     int  // publishers that talk while the others send background noise; 0: all talk and all are forwarded
	Tiles       bool // cameras send a tenth of the bitrate, like the simulcast layer for a grid of small tiles
	Joins       int  // number of subscribers that join and leave in sequence; not compared with other servers
}

// Scenarios returns the scenarios that measure forwarding.
func Scenarios() []Scenario {
	return []Scenario{
		{Name: "1 publisher to 50", Publishers: 1, Subscribers: 50},
		{Name: "1 publisher to 200", Publishers: 1, Subscribers: 200},
		{Name: "meeting of 10, all to all", Publishers: 10, Meeting: true},
		{Name: "100 audio rooms of 2", Publishers: 2, Meeting: true, Rooms: 100, Audio: true},
		{Name: "40 microphones, 2 talking", Publishers: 40, Meeting: true, Audio: true, Talkers: 2},
		{Name: "25 cameras, 2 talking", Publishers: 25, Meeting: true, Talkers: 2, Tiles: true},
	}
}

// Soak returns an optional scenario that checks that joining and leaving leaks no memory.
func Soak() Scenario { return Scenario{Name: "10 000 joins and leaves", Publishers: 1, Joins: 10_000} }

// Options configures a run.
type Options struct {
	Scenarios []Scenario    // default: Scenarios
	Duration  time.Duration // measurement time of each scenario; default 10 s
	Bitrate   int           // of each camera, in bit/s; default 1.5 Mbit/s
	Engine    string        // media.Config.Engine; default "auto"
	Profile   string        // optional file for a CPU profile of the engine
	Heap      string        // optional file for a heap profile of the engine at the end
	LiveKit   string        // optional path of a LiveKit server binary to compare with
	Previous  string        // optional path of another Dragoman binary to compare with
	Rounds    int           // repetitions of each scenario; default 1
	// Progress is called with each progress line. It may be nil.
	Progress func(string)
}

// Result is the measurement of one scenario.
type Result struct {
	Scenario    Scenario
	Subject     string        // "dragoman", "previous" or "livekit"
	Received    uint64        // packets that subscribers received
	Bytes       uint64        // payload bytes of those packets
	Cores       int           // cores that the engine can use
	CPU         time.Duration // of the engine's process, user and system
	Load        time.Duration // CPU time of this process, which shows whether the clients were the bottleneck
	Elapsed     time.Duration
	Subscribers int           // receiving connections
	Memory      int           // resident bytes of the engine's process at the end
	Idle        int           // resident bytes before the first connection
	Before      int           // resident bytes after the first tenth of Joins; 0 without Joins
	Frames      int           // complete frames received
	Damaged     int           // incomplete or undecodable frames
	Lost        int           // packets that never arrived
	Median      time.Duration // latency of complete frames or audio packets, from sending the last packet until the subscriber's kernel receives it (outside Linux: until it is read)
	Worst       time.Duration // 99th percentile of that latency
	Join        time.Duration // median time from subscribing to the first complete frame; 0 if not measured
}

// perSubscriber returns the resident memory per receiving connection in KiB: in total, and above the idle process.
func (r Result) perSubscriber() (all, above int) {
	n := max(r.Subscribers, 1)
	return r.Memory >> 10 / n, (r.Memory - r.Idle) >> 10 / n
}

// perMillion returns the CPU seconds per million packets.
func (r Result) perMillion() float64 { return r.CPU.Seconds() * 1e6 / float64(max(r.Received, 1)) }

// cores returns the total CPU use of the server, in cores.
func (r Result) cores() float64 { return r.CPU.Seconds() / r.Elapsed.Seconds() }

// Report holds the results of all scenarios, as medians over the rounds.
type Report []Result

// Run runs the benchmark. The program must call Engine at startup; see Engine.
func Run(ctx context.Context, o Options) (Report, error) {
	if len(o.Scenarios) == 0 {
		o.Scenarios = Scenarios()
	}
	if o.Duration == 0 {
		o.Duration = 10 * time.Second
	}
	if o.Engine == "" {
		o.Engine = "auto"
	}
	if o.Bitrate == 0 {
		o.Bitrate = 1_500_000
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot find this program's executable: %w", err)
	}
	servers := []server{{subjectDragoman, func() (subject, error) { return startEngine(ctx, self, o) }}}
	if o.Previous != "" {
		unprofiled := Options{Engine: o.Engine}
		servers = append(servers, server{subjectPrevious, func() (subject, error) { return startEngine(ctx, o.Previous, unprofiled) }})
	}
	if o.LiveKit != "" {
		servers = append(servers, server{subjectLiveKit, func() (subject, error) { return startLiveKit(ctx, o.LiveKit) }})
	}
	var all Report
	for _, s := range o.Scenarios {
		results, err := runRounds(ctx, s, o, servers)
		if err != nil {
			return all, err
		}
		all = append(all, results...)
	}
	return all, nil
}

// server names and starts a subject.
type server struct {
	name  string
	start func() (subject, error)
}

// runRounds returns each server's median in a scenario. Every other round runs in reverse order, so that a host that
// slows down or speeds up favours no server.
func runRounds(ctx context.Context, s Scenario, o Options, servers []server) (medians Report, err error) {
	if s.Joins > 0 {
		servers = servers[:1]
	}
	rounds, order := map[string][]Result{}, slices.Clone(servers)
	for n := range max(o.Rounds, 1) {
		for _, x := range order {
			o.Progress(fmt.Sprintf("%s, %s, round %d …", s.Name, x.name, n+1))
			r, err := measure(ctx, s, o, x.start)
			if err != nil {
				return nil, fmt.Errorf("bench %s, %s: %w", s.Name, x.name, err)
			}
			r.Subject, r.Cores = x.name, forwardingCores(o.Engine)
			rounds[x.name] = append(rounds[x.name], r)
		}
		slices.Reverse(order)
	}
	for _, x := range servers {
		medians = append(medians, median(rounds[x.name]))
	}
	return medians, nil
}

// The servers under test.
const (
	subjectDragoman = "dragoman"
	subjectPrevious = "previous"
	subjectLiveKit  = "livekit"
)

// median returns the round with the median CPU cost per packet, with latency, join time and memory replaced by
// their own medians.
func median(all []Result) Result {
	middle := func(less func(a, b Result) int) Result {
		slices.SortFunc(all, less)
		return all[len(all)/2]
	}
	r := middle(func(a, b Result) int { return cmp.Compare(a.perMillion(), b.perMillion()) })
	r.Median = middle(func(a, b Result) int { return cmp.Compare(a.Median, b.Median) }).Median
	r.Worst = middle(func(a, b Result) int { return cmp.Compare(a.Worst, b.Worst) }).Worst
	r.Join = middle(func(a, b Result) int { return cmp.Compare(a.Join, b.Join) }).Join
	memory := middle(func(a, b Result) int { return cmp.Compare(a.Memory, b.Memory) })
	r.Memory, r.Idle = memory.Memory, memory.Idle
	return r
}

// measure runs one scenario once.
func measure(ctx context.Context, s Scenario, o Options, begin func() (subject, error)) (r Result, err error) {
	e, err := begin()
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, e.stop()) }()
	idle, err := e.usage()
	if err != nil {
		return r, err
	}
	l := &load{subject: e, bitrate: o.Bitrate, kind: "video"}
	if s.Audio {
		l.kind = "audio"
	}
	defer l.close()
	if err := l.build(ctx, s); err != nil {
		return r, err
	}
	o.Progress(fmt.Sprintf("  %d connections are up", len(l.all())))
	if s.Joins > 0 {
		return l.soak(ctx, s, o)
	}
	defer suspendGC()()
	before, err := e.usage()
	if err != nil {
		return r, err
	}
	l.reset()
	own, started := cpuTime(), time.Now()
	select {
	case <-time.After(o.Duration):
	case <-ctx.Done():
		return r, ctx.Err()
	}
	after, err := e.usage()
	if err != nil {
		return r, err
	}
	if p, ok := e.(*engineProcess); ok && p.heapFile != "" {
		if _, err := p.call(request{Op: "heap", File: p.heapFile}); err != nil {
			return r, err
		}
	}
	r = Result{
		Scenario: s, Elapsed: time.Since(started), Load: cpuTime() - own,
		CPU:    after.CPU - before.CPU,
		Memory: after.Memory, Idle: idle.Memory, Subscribers: len(l.receivers),
	}
	l.collectStats(&r)
	if r.Received == 0 {
		return r, errors.New("the subscribers received no packets")
	}
	return r, nil
}
