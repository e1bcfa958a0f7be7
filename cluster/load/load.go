// Package load computes a node's load, and decides which clients the node admits. It measures nothing itself, and
// also serves a node that is in no cluster.
package load

import (
	"maps"
	"math"
	"sync"
	"time"

	"dragoman/bridge"
)

// Level says which clients a node admits.
type Level uint8

// The levels. Their numbers are gossiped.
const (
	Open Level = iota // all clients
	Busy              // only clients of running meetings
	Full              // only returning participants
)

// String returns the level's name.
func (l Level) String() string { return [...]string{"open", "busy", "full"}[min(l, Full)] }

// Limits is a node's capacity. A resource whose capacity is not positive is ignored.
type Limits struct {
	Cores       float64
	Bandwidth   float64 // outgoing, in bit/s
	Memory      float64 // bytes
	Connections int
	Busy, Full  float64 // the load at which each level starts
}

// level returns the level for a load. The current level lasts until the load is clearly below its threshold.
func (l Limits) level(load float64, current Level) Level {
	const hysteresis = 0.95
	switch {
	case load >= l.Full || current == Full && load >= l.Full*hysteresis:
		return Full
	case load >= l.Busy || current >= Busy && load >= l.Busy*hysteresis:
		return Busy
	}
	return Open
}

// cpuLoad returns the used fraction of the cores, or of the busiest forwarding loop if that is higher.
func (l Limits) cpuLoad(s sample) float64 {
	if l.Cores <= 0 {
		return 0
	}
	return fraction(max(s.cpu.Seconds()/l.Cores, s.loop.Seconds()), s.period.Seconds())
}

func (l Limits) bandwidthLoad(s sample) float64 {
	return fraction(8*float64(s.sent), s.period.Seconds()*l.Bandwidth)
}

// CPULoad returns the used fraction of the CPU during one Usage, or 0 if the CPU is ignored.
func (l Limits) CPULoad(u Usage) float64 {
	return l.cpuLoad(sample{period: u.Period, cpu: u.CPU, loop: u.Loop})
}

// Status is a node's load. Each value is a fraction of the capacity, and may exceed 1.
type Status struct {
	Level                               Level
	Load                                float64 // the largest of the four values below, or the estimate that makes the node busy
	CPU, Bandwidth, Memory, Connections float64
	Key                                 string // configuration key of the resource that determines Load
}

// Usage is what a node has used since the previous Usage.
type Usage struct {
	Period   time.Duration // about SampleInterval
	CPU      time.Duration
	Loop     time.Duration         // for which the busiest forwarding loop worked
	Sent     uint64                // bytes
	Memory   uint64                // bytes in use at the end of the period
	Sessions []bridge.LocalSession // at the end of the period
	// Overloaded means that the node has just reduced video, so that CPU and Sent understate the demand.
	Overloaded bool
}

// SampleInterval is how often Record must be called.
const SampleInterval = time.Second

// Numbers of samples.
const (
	cpuSamples   = 10 // the CPU load is averaged over these, so that a burst of handshakes does not count
	rateSamples  = 3  // the bitrate and the load before a burst are averaged over these, so that key frames do not count
	rampSamples  = 5  // a participant's media is assumed to flow after these
	burstSamples = 20 // the cost of joiners is measured over at most these
)

// sample is one recorded Usage.
type sample struct {
	period, cpu, loop time.Duration
	sent              uint64
	participants      int
	joining           int                   // admitted clients whose join had not returned
	rooms             map[bridge.RoomID]int // participants by room
	overloaded        bool
	calm              bool // all participants had settled, and no client waited
}

// Controller is the admission control of one node. Its methods may be called from any goroutine.
type Controller struct {
	limits      func() Limits
	connections func() int
	cpuTime     func() time.Duration

	mu          sync.Mutex
	samples     []sample // the last burstSamples+rateSamples, oldest first
	level       Level    // by CPU, bandwidth and memory
	memory      uint64   // of the last Usage
	overloaded  int      // the number of samples in a row with Usage.Overloaded
	refused     Refusals
	lastRefusal time.Time

	recentRefusals map[refusalKey]refusal // Record deletes those older than refusalMemory

	queue     []*request // bounded by the open connections; decided requests stay until the next sample
	joining   joiners    // admitted clients whose join has not returned
	recent    joiners    // those, and the participants that have joined within rampSamples
	replacing int        // how many of recent are offset by departures, as in a move to a breakout room
	settled   int        // the number of participants without the growth during rampSamples

	burstAge       int  // the age of the last calm sample, at most burstSamples
	cpu, bandwidth cost // since that sample

	pace pace
}

// New returns a controller. The functions return the current limits, the number of open connections, and the CPU time
// of the process.
func New(limits func() Limits, connections func() int, cpuTime func() time.Duration) *Controller {
	unmeasured := cost{atMost: math.Inf(1)}
	return &Controller{
		limits: limits, connections: connections, cpuTime: cpuTime, cpu: unmeasured, bandwidth: unmeasured,
		recentRefusals: map[refusalKey]refusal{},
	}
}

// Record adds a measurement.
func (c *Controller) Record(u Usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := sample{period: u.Period, cpu: u.CPU, loop: u.Loop, sent: u.Sent, overloaded: u.Overloaded, joining: c.joining.total}
	s.participants, s.rooms = countParticipants(u.Sessions)
	c.samples = append(last(c.samples, burstSamples+rateSamples-1), s)
	c.memory = u.Memory
	if u.Overloaded {
		c.overloaded++
	} else {
		c.overloaded = 0
	}
	maps.DeleteFunc(c.recentRefusals, func(_ refusalKey, r refusal) bool { return time.Since(r.at) > refusalMemory })
	c.readCores()
	c.recountJoiners()
	c.measureBurst()
	c.decideWaiters()
}

// Status returns the current load.
func (c *Controller) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status(c.connections())
	if expected := c.estimate(c.recent.largestGroup(), cautious); expected.Level > Open && s.Level == Open {
		// Other nodes are better for new clients, but only a measurement makes this one full.
		s.Level, s.Load, s.Key = Busy, max(s.Load, expected.Load), expected.Key
		s.Bandwidth = max(s.Bandwidth, expected.Bandwidth)
	}
	return s
}

// CPU returns the used fraction of a number of cores, even if admission ignores the CPU.
func (c *Controller) CPU(cores float64) float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cpuLoad(cores)
}

// status returns the measured load with a number of connections. The lock is held.
func (c *Controller) status(connections int) Status {
	l := c.limits()
	s := Status{
		CPU: c.cpuLoad(l.Cores), Bandwidth: l.peakBandwidthLoad(last(c.samples, cpuSamples)),
		Memory: fraction(float64(c.memory), l.Memory), Connections: fraction(float64(max(connections, 0)), float64(l.Connections)),
	}
	c.level = l.level(max(s.CPU, s.Bandwidth, s.Memory), c.level)
	s.Load = max(s.CPU, s.Bandwidth, s.Memory, s.Connections)
	s.Level = max(c.level, l.level(s.Connections, Open))
	switch s.Load {
	case s.CPU:
		s.Key = "load.cores"
	case s.Bandwidth:
		s.Key = "load.bandwidth_mbit"
	case s.Memory:
		s.Key = "runtime.gomemlimit"
	default:
		s.Key = "limits.connections"
	}
	if c.overloaded >= cpuSamples && s.Level == Open {
		s.Level, s.Key = Busy, "load.cores"
	}
	return s
}

// cpuLoad returns the mean CPU load of cpuSamples. The time before the node's start counts as idle.
func (c *Controller) cpuLoad(cores float64) float64 {
	total := sum(last(c.samples, cpuSamples))
	total.period = max(total.period, cpuSamples*SampleInterval)
	return Limits{Cores: cores}.cpuLoad(total)
}

// peakBandwidthLoad returns the highest mean of rateSamples. Congestion control lowers the bitrate on a full uplink,
// and such a dip is no free capacity.
func (l Limits) peakBandwidthLoad(samples []sample) (peak float64) {
	for end := min(rateSamples, len(samples)); end <= len(samples); end++ {
		peak = max(peak, l.bandwidthLoad(sum(last(samples[:end], rateSamples))))
	}
	return peak
}

// sum returns the total usage, with the highest number of participants.
func sum(samples []sample) (total sample) {
	for _, s := range samples {
		total.period += s.period
		total.cpu += s.cpu
		total.loop += s.loop
		total.sent += s.sent
		total.participants = max(total.participants, s.participants)
	}
	return total
}

func last(samples []sample, n int) []sample { return samples[max(0, len(samples)-n):] }

// fraction returns part/whole, or 0 if whole is not positive.
func fraction(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return part / whole
}
