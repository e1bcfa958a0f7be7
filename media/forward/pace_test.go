package forward

import (
	"slices"
	"testing"
)

// longStart is a layer with a key frame and many packets since.
func longStart(n int) (*Track, *Layer) {
	track, src := NewTrack(), NewSource(&sink{}, &Clock{})
	track.Feed(src, 1)
	l := video(src, "")
	for i := range n {
		more(l, i)
	}
	return track, l
}

// more pushes the packet i, a frame of its own.
func more(l *Layer, i int) { push(l, i, Arrival{At: int64(i + 1)}) }

func push(l *Layer, i int, a Arrival) {
	l.Push(&Header{
		Marker: true, PT: 96, Seq: uint16(i), TS: uint32(i) * 3000, SSRC: 0xcafe,
		Payload: vp8Frame{begins: true, key: i == 0}.payload(),
	}, a)
}

// follows checks that exactly n consecutive packets were sent.
func follows(t *testing.T, r *sent, n int) {
	t.Helper()
	if len(r.all) != n {
		t.Fatalf("%d are sent, not %d", len(r.all), n)
	}
	for i := range r.all {
		if p := r.all[i]; p.Seq != r.all[0].Seq+uint16(i) || p.TS != r.all[0].TS+uint32(i)*3000 {
			t.Fatalf("packet %d has number %d and time %d after %d, %d", i, p.Seq, p.TS, r.all[0].Seq, r.all[0].TS)
		}
	}
}

// gatherer records the size of each batch.
type gatherer struct {
	t      *testing.T
	counts []int
}

func (g *gatherer) Gather(write func(out any)) {
	n := 0
	write(&n)
	g.counts = append(g.counts, n)
}

func (g *gatherer) Write(p *Packet) error {
	if n, ok := p.Out.(*int); ok {
		*n++
	} else {
		g.t.Errorf("packet %d was sent outside a batch", p.Seq)
	}
	return nil
}

// The catch-up packets of one tick are sent in one batch.
func TestCatchUpIsBatched(t *testing.T) {
	track, _ := longStart(100)
	g := &gatherer{t: t}
	d := NewDown(DownConfig{Rate: 90000, Writer: g})
	d.formats[4] = 100
	d.SetLive(true)
	track.Add(d, 200)
	for now := range int64(5) {
		d.Tick(201 + now)
	}
	if want := []int{maxPace, maxPace, 100 - 2*maxPace}; !slices.Equal(g.counts, want) || d.out.Out != nil {
		t.Errorf("batch sizes %v, want %v; leftover Out is %v", g.counts, want, d.out.Out)
	}
}

// Catch-up is paced, and packets that arrive meanwhile are sent after it.
func TestCatchUpIsPaced(t *testing.T) {
	for name, tt := range map[string]struct {
		bps, each int
	}{"not known": {0, maxPace}, "wide": {100_000_000, maxPace}, "1 Mbit/s": {1_000_000, 5}, "hardly anything": {1000, minPace}} {
		t.Run(name, func(t *testing.T) {
			track, l := longStart(100)
			r := &sent{}
			var due Due
			d := NewDown(DownConfig{SSRC: 0xf00d, Rate: 90000, Writer: r, Due: &due})
			f := d.formats
			f[4] = 100
			d.SetFormats(f)
			d.SetPace(tt.bps, 20*ms)
			d.SetLive(true)
			track.Add(d, 200)
			total := 100
			for tick := 1; len(r.all) < total; tick++ {
				follows(t, r, min(tick*tt.each, total))
				if total < 120 {
					more(l, total)
					total++
				}
				if follows(t, r, min(tick*tt.each, total)); tick > 100 {
					t.Fatal("catch-up never ends")
				}
				if !due.Take() {
					t.Fatal("the subscription is not marked as due")
				}
				d.Tick(200 + int64(tick))
			}
			follows(t, r, total)
			more(l, total) // from here on, packets are forwarded immediately
			follows(t, r, total+1)
			due.Take()
			if d.Tick(1000); d.waiting.Load() || due.Take() {
				t.Error("the subscription is still due after catch-up")
			}
			follows(t, r, total+1)
		})
	}
}

// A catch-up that is too slow skips the packets evicted from the ring.
func TestCatchUpSkipsEvictedPackets(t *testing.T) {
	track, l := longStart(20)
	r := &sent{}
	d := NewDown(DownConfig{SSRC: 0xf00d, Rate: 90000, Writer: r})
	f := d.formats
	f[4] = 100
	d.SetFormats(f)
	d.SetPace(1000, 20*ms)
	d.SetLive(true)
	track.Add(d, 50)
	for i := range ringVideo {
		more(l, 20+i)
	}
	d.Tick(1000)
	if got := d.Stats(); len(r.all) != 2*minPace || got.Outrun != 20-minPace {
		t.Errorf("%d are sent: %+v", len(r.all), got)
	}
}

// Retransmissions for a large NACK are paced, and those that overflow the queue are counted.
func TestRepairsArePaced(t *testing.T) {
	track, src := NewTrack(), NewSource(&sink{}, &Clock{})
	track.Feed(src, 1)
	l, r := video(src, ""), &sent{}
	d := subscribed(track, r, 1)
	for i := range 250 {
		more(l, i)
	}
	d.SetPace(1_000_000, 20*ms)
	d.Tick(300)
	var seqs []uint16
	for _, p := range r.all {
		seqs = append(seqs, p.Seq)
	}
	r.all = nil
	if n := d.Repeat(seqs, 300, nil); n != 5 || len(r.all) != 5 {
		t.Fatalf("%d are sent at once", n)
	}
	d.Repeat(seqs[10:20], 300, nil) // already queued
	if got := d.Stats(); got.Unrepaired != uint64(250-5-maxQueuedRepairs) {
		t.Errorf("%+v", got)
	}
	for tick := range int64(2 + maxQueuedRepairs/5) {
		before := len(r.all)
		if d.Tick(400 + tick); len(r.all)-before > 5 {
			t.Fatalf("%d at once", len(r.all)-before)
		}
	}
	var got []uint16
	for _, p := range r.all {
		got = append(got, p.Seq)
	}
	if want := seqs[:5+maxQueuedRepairs]; !slices.Equal(got, want) || d.waiting.Load() {
		t.Errorf("repaired %v, want %v", got, want)
	}
}

// Packets from before a pause are not retransmitted, because the video restarts at a key frame.
func TestPausedVideoIsNotRetransmitted(t *testing.T) {
	s, track := NewSource(newSink(), &Clock{}), NewTrack()
	track.Feed(s, 0)
	l, w, now := video(s, ""), &record{}, 1000*ms
	d := subscribed(track, w, now)
	for i := range uint16(10) {
		l.Push(rtp{seq: i, ts: uint32(i), marker: true, payload: vp8Frame{begins: true, key: i == 0}.payload()}.header(t), Arrival{At: now})
	}
	var h Header
	if err := h.Parse(w.packets[9]); err != nil {
		t.Fatal(err)
	}
	if d.Repeat([]uint16{h.Seq}, now, nil) != 1 {
		t.Error("nothing was retransmitted before the pause")
	}
	d.SetTarget("", true)
	track.Update(now)
	if d.Repeat([]uint16{h.Seq, h.Seq - 1}, now+1000*ms, nil) != 0 {
		t.Error("paused video was retransmitted")
	}
}

// writerFunc implements Writer.
type writerFunc func(*Packet) error

func (f writerFunc) Write(p *Packet) error { return f(p) }

// A packet that arrives just after a new subscription has caught up is forwarded only if the
// layer knows of the subscription by then.
func TestListedWhileCatchingUp(t *testing.T) {
	track, l := longStart(3)
	written := 0
	subscribed(track, writerFunc(func(*Packet) error {
		if written++; len(*l.downs.Load()) != 1 {
			t.Errorf("packet %d is sent to a subscription that the layer does not know", written)
		}
		return nil
	}), 10)
	if written != 3 {
		t.Errorf("%d packets are sent, want 3", written)
	}
}
