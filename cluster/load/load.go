// Package load computes a node's load, and decides which clients the node admits. It measures nothing itself, and
// also serves a node that is in no cluster.
package load

import (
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

// Status is a node's load. Each value is a fraction of the capacity, and may exceed 1.
type Status struct {
	Level                               Level
	Load                                float64 // the largest of the four values below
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
}

// SampleInterval is how often Record must be called.
const SampleInterval = time.Second

// Numbers of samples.
const (
	cpuSamples  = 10 // the CPU load is averaged over these, so that a burst of handshakes does not count
	rateSamples = 3  // the bitrate is averaged over these, so that key frames do not count
	rampSamples = 5  // a participant's media is assumed to flow after these
)

// sample is one recorded Usage.
type sample struct {
	period, cpu, loop time.Duration
	sent              uint64
	participants      int
}

// Controller is the admission control of one node. Its methods may be called from any goroutine.
type Controller struct {
	limits      func() Limits
	connections func() int

	mu      sync.Mutex
	samples []sample // the last cpuSamples, oldest first
	level   Level    // by CPU, bandwidth and memory
	memory  uint64   // of the last Usage
	joining int      // admitted clients whose join has not returned
	joined  int      // clients that have joined since the last sample
	clients map[client]presence
	rooms   map[bridge.RoomID]time.Time // when each room last had a participant on this node
	refused Refusals
}

// New returns a controller. The functions return the current limits and the number of open connections.
func New(limits func() Limits, connections func() int) *Controller {
	return &Controller{limits: limits, connections: connections, clients: map[client]presence{}, rooms: map[bridge.RoomID]time.Time{}}
}

// Record adds a measurement.
func (c *Controller) Record(u Usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.samples = append(last(c.samples, cpuSamples-1), sample{u.Period, u.CPU, u.Loop, u.Sent, c.refresh(u.Sessions)})
	c.joined, c.memory = 0, u.Memory
}

// Status returns the current load.
func (c *Controller) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status(c.connections())
	if expected, level := c.expectedBandwidth(); level > Open && s.Level == Open {
		// Other nodes are better for new clients, but only a measurement makes this one full.
		s.Level, s.Load, s.Bandwidth, s.Key = Busy, expected, expected, "load.bandwidth_mbit"
	}
	return s
}

// CPU returns the used fraction of a number of cores, even if admission ignores the CPU.
func (c *Controller) CPU(cores float64) float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cpuLoad(cores)
}

// expectedBandwidth returns the load and the level that expectedBitrate would cause. The lock is held.
func (c *Controller) expectedBandwidth() (float64, Level) {
	l := c.limits()
	expected := fraction(c.expectedBitrate(), l.Bandwidth)
	return expected, l.level(expected, Open)
}

// status returns the measured load with a number of connections. The lock is held.
func (c *Controller) status(connections int) Status {
	l := c.limits()
	s := Status{
		CPU: c.cpuLoad(l.Cores), Bandwidth: fraction(peakBitrate(c.samples), l.Bandwidth),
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
	return s
}

// cpuLoad returns the used fraction of the cores, or of the busiest forwarding loop if that is higher. The time
// before the node's start counts as idle.
func (c *Controller) cpuLoad(cores float64) float64 {
	if cores <= 0 {
		return 0
	}
	total := sum(c.samples)
	return max(total.cpu.Seconds()/cores, total.loop.Seconds()) / max(total.period, cpuSamples*SampleInterval).Seconds()
}

// expectedBitrate returns the outgoing bitrate, in bit/s. Participants whose media may not flow yet count as average
// participants; otherwise a group that joins together would be admitted before any of it is measured.
func (c *Controller) expectedBitrate() float64 {
	measured := peakBitrate(c.samples)
	if len(c.samples) <= rampSamples {
		return measured
	}
	before := c.samples[:len(c.samples)-rampSamples]
	settled, now := before[len(before)-1].participants, c.samples[len(c.samples)-1].participants+c.joined+c.joining
	if now <= settled {
		return measured
	}
	return max(measured, bitrate(before)*fraction(float64(now), float64(settled)))
}

// peakBitrate returns the highest bitrate in the samples. Congestion control lowers the bitrate on a full uplink, and
// such a dip is no free capacity.
func peakBitrate(samples []sample) (peak float64) {
	for end := min(rateSamples, len(samples)); end <= len(samples); end++ {
		peak = max(peak, bitrate(samples[:end]))
	}
	return peak
}

// bitrate returns the mean of the last rateSamples, in bit/s.
func bitrate(samples []sample) float64 {
	total := sum(last(samples, rateSamples))
	return fraction(8*float64(total.sent), total.period.Seconds())
}

func sum(samples []sample) (total sample) {
	for _, s := range samples {
		total.period += s.period
		total.cpu += s.cpu
		total.loop += s.loop
		total.sent += s.sent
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
