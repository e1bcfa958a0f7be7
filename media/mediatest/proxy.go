package mediatest

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Loss configures a Proxy's impairments. Fractions are from 0 to 1.
type Loss struct {
	Up, Down  float64 // fraction lost from and to the clients
	SpareRTCP bool    // only RTP is impaired
	Reordered float64 // held back until some others have passed
	Doubled   float64
	Delay     time.Duration // of every packet
	Jitter    time.Duration // maximum deviation from Delay; packets stay in order
	Rate      int           // bandwidth to each client, in bit/s; 0: unlimited
	Uplink    int           // bandwidth to all clients together, in bit/s, including network headers; 0: unlimited
	SendRate  int           // bandwidth from each client, in bit/s; 0: unlimited
	Queue     time.Duration // the longest wait at a rate limit, after which packets are dropped; default 300 ms
	Burst     int           // mean number of packets that Up and Down lose in a row; default 1
	BurstTime time.Duration // mean time for which Up and Down lose all packets; replaces Burst
	StallEnd  time.Time     // no packet arrives earlier
	// Checks is the number of initial ICE connectivity checks to each client that are dropped, to simulate a busy
	// client.
	Checks int
}

// A Proxy is an impaired UDP path to an engine, for clients that are given its address. STUN and DTLS pass
// unimpaired, so that connections succeed.
type Proxy struct {
	front  *net.UDPConn
	target netip.AddrPort
	loss   atomic.Pointer[Loss]
	drops  atomic.Int64
	wg     sync.WaitGroup

	mu     sync.Mutex
	backs  map[netip.AddrPort]*net.UDPConn // by client; nil: closed
	uplink link
}

// NewProxy starts a proxy on a port of its own. Target is set before the first
// packet comes.
func NewProxy() (*Proxy, error) {
	front, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	p := &Proxy{front: front, backs: map[netip.AddrPort]*net.UDPConn{}}
	p.loss.Store(&Loss{})
	return p, nil
}

// Addr returns the address to advertise to clients.
func (p *Proxy) Addr() netip.AddrPort { return p.front.LocalAddr().(*net.UDPAddr).AddrPort() }

// Start begins to forward to the engine's UDP address.
func (p *Proxy) Start(target net.Addr) {
	p.target = target.(*net.UDPAddr).AddrPort()
	p.wg.Go(p.serve)
}

// Set changes the impairments.
func (p *Proxy) Set(l Loss) { p.loss.Store(&l) }

// Drops returns how many packets were lost.
func (p *Proxy) Drops() int { return int(p.drops.Load()) }

// Move gives all clients new source ports, like a NAT router after a restart.
func (p *Proxy) Move() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for client, b := range p.backs {
		_ = b.Close()
		delete(p.backs, client)
	}
}

// Close ends the proxy.
func (p *Proxy) Close() error {
	p.mu.Lock()
	backs := p.backs
	p.backs = nil
	p.mu.Unlock()
	err := p.front.Close()
	for _, b := range backs {
		err = errors.Join(err, b.Close())
	}
	p.wg.Wait()
	return err
}

func (p *Proxy) serve() {
	path := &path{p: p, part: func(l *Loss) float64 { return l.Up }, rate: func(l *Loss) int { return l.SendRate }, checks: func(*Loss) int { return 0 }}
	buf := make([]byte, 2048)
	for {
		n, from, err := p.front.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		if back := p.back(from); back != nil {
			path.pass(buf[:n], func(b []byte) { _, _ = back.Write(b) })
		}
	}
}

// back returns the socket that connects to the engine on a client's behalf.
func (p *Proxy) back(client netip.AddrPort) *net.UDPConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b := p.backs[client]; b != nil || p.backs == nil {
		return b
	}
	b, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(p.target))
	if err != nil {
		return nil
	}
	p.backs[client] = b
	p.wg.Go(func() {
		path := &path{p: p, down: true, part: func(l *Loss) float64 { return l.Down }, rate: func(l *Loss) int { return l.Rate }, checks: func(l *Loss) int { return l.Checks }}
		buf := make([]byte, 2048)
		for {
			n, err := b.Read(buf)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil {
				continue // the engine's socket is not there
			}
			path.pass(buf[:n], func(b []byte) { _, _ = p.front.WriteToUDPAddrPort(b, client) })
		}
	})
	return b
}

// path is one direction.
type path struct {
	p    *Proxy
	part func(*Loss) float64
	rate func(*Loss) int
	held []held
	link link
	down bool // towards a client
	lost bool // the last packet was

	changesAt time.Time // when lost changes, with Loss.BurstTime

	checks func(*Loss) int // how many checks are lost
	asked  int             // checks so far

	mu      sync.Mutex
	delayed []func() // oldest first
}

// held is a packet that waits until others have passed it.
type held struct {
	b     []byte
	after int
}

func (w *path) pass(b []byte, send func([]byte)) {
	l := w.p.loss.Load()
	const media = 128 // first byte of RTP and RTCP (RFC 7983)
	if b[0] < media || b[0] >= 192 || l.SpareRTCP && isRTCP(b) {
		if isCheck(b) {
			if w.asked++; w.asked <= w.checks(l) {
				return
			}
		}
		send(b)
		return
	}
	delay, ok := w.link.queue(len(b), w.rate(l), l)
	if ok && w.down && l.Uplink > 0 {
		const headers = 42 // Ethernet, IPv4 and UDP
		shared, fits := w.p.queueShared(len(b)+headers, l)
		delay, ok = delay+shared, fits
	}
	if !ok {
		w.p.drops.Add(1)
		return
	}
	delay += l.Delay - l.Jitter + rand.N(2*l.Jitter+1)
	delay = max(delay, time.Until(l.StallEnd))
	switch r := rand.Float64(); {
	case w.loses(l):
		w.p.drops.Add(1)
		return
	case r < l.Reordered:
		w.held = append(w.held, held{b: append([]byte(nil), b...), after: 1 + rand.IntN(4)})
		return
	case r < l.Reordered+l.Doubled:
		send(b)
	}
	w.send(b, delay, send)
	w.releaseHeld(delay, send)
}

// loses draws the fate of the next packet. Bursts follow the Gilbert model.
func (w *path) loses(l *Loss) bool {
	chance := w.part(l)
	if l.BurstTime > 0 && chance > 0 {
		return w.isInBurst(chance, l.BurstTime)
	}
	if l.Burst > 1 && w.lost {
		chance = 1 - 1/float64(l.Burst)
	} else if l.Burst > 1 {
		chance /= float64(l.Burst) * (1 - chance)
	}
	w.lost = rand.Float64() < chance
	return w.lost
}

// isInBurst alternates between bursts and gaps, whose lengths are exponentially distributed.
func (w *path) isInBurst(part float64, burst time.Duration) bool {
	now := time.Now()
	if w.changesAt.IsZero() {
		w.changesAt = now
	}
	for !now.Before(w.changesAt) {
		mean := float64(burst)
		if w.lost = !w.lost; !w.lost {
			mean *= (1 - part) / part
		}
		w.changesAt = w.changesAt.Add(time.Duration(mean * rand.ExpFloat64()))
	}
	return w.lost
}

// queueShared passes a packet through the queue of Loss.Uplink.
func (p *Proxy) queueShared(size int, l *Loss) (time.Duration, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.uplink.queue(size, l.Uplink, l)
}

// releaseHeld sends the reordered packets that are due after one more packet.
func (w *path) releaseHeld(delay time.Duration, send func([]byte)) {
	keep := w.held[:0]
	for _, h := range w.held {
		if h.after--; h.after > 0 {
			keep = append(keep, h)
			continue
		}
		w.send(h.b, delay, send)
	}
	w.held = keep
}

// isRTCP distinguishes RTCP from RTP (RFC 5761, 4).
func isRTCP(b []byte) bool { return len(b) > 1 && b[1] >= 192 && b[1] <= 223 }

// isCheck reports whether a packet is a binding request of STUN (RFC 8489, 5).
func isCheck(b []byte) bool { return len(b) >= 20 && b[0] == 0 && b[1] == 1 }

// link is a queue with a rate limit.
type link struct {
	busy time.Time // when the queue will be empty
}

// queue returns how long a packet waits for those before it.
func (w *link) queue(size, rate int, l *Loss) (time.Duration, bool) {
	if rate <= 0 {
		return 0, true
	}
	now := time.Now()
	if w.busy.Before(now) {
		w.busy = now
	}
	if w.busy.Sub(now) > cmp.Or(l.Queue, 300*time.Millisecond) {
		return 0, false
	}
	w.busy = w.busy.Add(time.Duration(size) * 8 * time.Second / time.Duration(rate))
	return w.busy.Sub(now), true
}

func (w *path) send(b []byte, delay time.Duration, send func([]byte)) {
	if delay == 0 {
		send(b)
		return
	}
	b = append([]byte(nil), b...)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delayed = append(w.delayed, func() { send(b) })
	time.AfterFunc(delay, func() { // timers overtake each other, so each sends the oldest packet
		w.mu.Lock()
		defer w.mu.Unlock()
		w.delayed[0]()
		w.delayed = w.delayed[1:]
	})
}
