package bench

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"dragoman/media/synth"
)

// subject is a server under test.
type subject interface {
	// publish connects a client that publishes in a room.
	publish(ctx context.Context, c *synth.Client, room int, s Scenario) (*synth.Peer, error)
	// subscribe connects a client that receives all publications in a room except its own. self is its index among
	// the room's publishers, or -1 if it does not publish.
	subscribe(ctx context.Context, c *synth.Client, room, self int) (*synth.Peer, error)
	usage() (usage, error)
	stop() error
}

// load is the set of synthetic clients of a scenario.
type load struct {
	subject   subject
	kind      string          // kind of the measured track
	joins     []time.Duration // times from subscribing to the first complete frame
	bitrate   int
	clients   []*synth.Client
	senders   []*synth.Peer
	receivers []*synth.Peer
	before    []map[string]synth.Stats

	departures synth.Departures
}

// connectTimeout is how long a connection may take to be established.
const connectTimeout = 30 * time.Second

func (l *load) build(ctx context.Context, s Scenario) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout+time.Duration(max(s.Rooms, 1)*(s.Publishers+s.Subscribers))*4*time.Second)
	defer cancel()
	watcher := synth.NewClient(synth.Config{FPS: 1, Bitrate: 8000, Departures: &l.departures, FewCodecs: s.Talkers > 0})
	l.clients = append(l.clients, watcher)
	for i := range max(s.Rooms, 1) {
		if err := l.connectRoom(ctx, s, i, watcher); err != nil {
			return err
		}
	}
	for _, p := range l.receivers {
		if err := p.WaitPackets(ctx, "", l.kind, 5); err != nil {
			return err
		}
	}
	return nil
}

// connectRoom connects the clients of one room.
func (l *load) connectRoom(ctx context.Context, s Scenario, room int, watcher *synth.Client) error {
	for i := range s.Publishers {
		c := synth.NewClient(l.publisherConfig(s, i))
		l.clients = append(l.clients, c)
		p, err := l.subject.publish(ctx, c, room, s)
		if err != nil {
			return fmt.Errorf("publish: %w", err)
		}
		l.senders = append(l.senders, p)
	}
	who := slices.Repeat([]int{-1}, s.Subscribers)
	if s.Meeting {
		for i := range s.Publishers {
			who = append(who, i)
		}
	}
	for _, w := range who {
		begin := time.Now()
		p, err := l.subject.subscribe(ctx, watcher, room, w)
		if err != nil {
			return fmt.Errorf("subscribe: %w", err)
		}
		l.receivers = append(l.receivers, p)
		if !s.Audio && s.Publishers == 1 {
			l.joins = append(l.joins, firstFrame(ctx, p, begin))
		}
	}
	return nil
}

// publisherConfig returns the configuration of a room's nth publisher.
func (l *load) publisherConfig(s Scenario, n int) synth.Config {
	cfg := synth.Config{Bitrate: l.bitrate, FPS: 30, NoCandidates: true, Departures: &l.departures, FewCodecs: s.Talkers > 0}
	if s.Tiles {
		cfg.Bitrate /= 10
	}
	if s.Talkers > 0 && n >= s.Talkers {
		cfg.Level = uint8(60 + n%16) // -dBov: a quiet room, without DTX
	}
	return cfg
}

// firstFrame returns the time until the first video frame. The wait is limited, because the server may be
// overloaded.
func firstFrame(ctx context.Context, p *synth.Peer, begin time.Time) time.Duration {
	const timeout = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if p.WaitVideo(ctx, "", 1) != nil {
		return timeout
	}
	return time.Since(begin)
}

func (l *load) all() []*synth.Peer { return append(slices.Clone(l.senders), l.receivers...) }

// reset starts the measurement period.
func (l *load) reset() {
	l.before = nil
	for _, p := range l.receivers {
		l.before = append(l.before, p.Stats())
		p.Delays(l.kind)
	}
}

// heapLimit is the heap size, in bytes, at which this process collects garbage even during a measurement.
const heapLimit = 1 << 30

// suspendGC collects garbage and then disables the collector, which would otherwise use every idle core and delay
// the server under test. The returned function enables it again.
func suspendGC() (end func()) {
	runtime.GC()
	percent, most := debug.SetGCPercent(-1), debug.SetMemoryLimit(heapLimit)
	return func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(most)
	}
}

// collectStats adds the statistics of the measurement period to r.
func (l *load) collectStats(r *Result) {
	var delays []time.Duration
	for i, p := range l.receivers {
		for key, now := range p.Stats() {
			was := l.before[i][key]
			r.Frames += now.Frames - was.Frames
			r.Damaged += now.Broken - was.Broken + now.Undecodable - was.Undecodable
			r.Lost += now.Lost - was.Lost
			r.Received += uint64(now.Packets - was.Packets)
			r.Bytes += uint64(now.Bytes - was.Bytes)
		}
		delays = append(delays, p.Delays(l.kind)...)
	}
	slices.Sort(delays)
	if n := len(delays); n > 0 {
		r.Median, r.Worst = delays[n/2], delays[n*99/100]
	}
	slices.Sort(l.joins)
	if n := len(l.joins); n > 0 {
		r.Join = l.joins[n/2]
	}
}

func (l *load) close() {
	for _, c := range l.clients {
		c.Close()
	}
}
