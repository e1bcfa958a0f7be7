package mix

import (
	"bytes"
	"reflect"
	"testing"
	"time"
)

// call records the output of a Transcoder.
type call struct {
	Transcoder
	now     time.Time
	packets []Packet
	keys    string
}

func newCall() *call {
	c := &call{now: time.Unix(1000, 0)}
	c.Write = func(p Packet) {
		p.Payload = bytes.Clone(p.Payload)
		c.packets = append(c.packets, p)
	}
	c.OnKey = func(key byte) { c.keys += string(rune(key)) }
	return c
}

// push passes a packet and advances the time by its duration.
func (c *call) push(p Packet, ssrc uint32) bool {
	ok := c.Push(p, ssrc, c.now)
	c.now = c.now.Add(time.Duration(p.Codec.duration(p.Payload)) * time.Second / clockRate)
	return ok
}

// expectContinuous checks that the output has n consecutive frames of 20 ms.
func (c *call) expectContinuous(t *testing.T, n int) {
	t.Helper()
	for i, p := range c.packets {
		if p.Seq != c.packets[0].Seq+uint16(i) || p.Timestamp != c.packets[0].Timestamp+uint32(i*frameTicks) || opusDuration(p.Payload) != frameTicks {
			t.Fatalf("packet %d has sequence number %d and timestamp %d", i, p.Seq, p.Timestamp)
		}
	}
	if len(c.packets) != n {
		t.Fatalf("%d packets; want %d", len(c.packets), n)
	}
}

func TestTranscoderEncodesAnyPacketTime(t *testing.T) {
	for _, ms := range []int{10, 20, 30, 60} {
		c, src := newCall(), newSender(t, PCMA, tone(440, 0.2))
		src.samples = 8 * ms
		for i := range 600 / ms {
			p := src.next()
			if i == 3 { // lost, then late
				c.now = c.now.Add(time.Duration(ms) * time.Millisecond)
				continue
			}
			if !c.push(p, 1) || c.Push(p, 1, c.now) {
				t.Fatalf("%d ms: packet %d was dropped, or its duplicate was not", ms, i)
			}
		}
		c.expectContinuous(t, 30)
		d, _ := newOpusDecoder(clockRate)
		s := &sink{rate: clockRate, pcm: make([]float32, 30*frameTicks)}
		for i, p := range c.packets {
			if err := d.decode(p.Payload, s.pcm[i*frameTicks:][:frameTicks]); err != nil {
				t.Fatal(err)
			}
		}
		if a, level := s.amplitude(440), c.packets[29].Level; a < 0.16 || a > 0.24 || level != 17 {
			t.Errorf("%d ms: amplitude %.2f at -%d dBov", ms, a, level)
		}
	}
}

func TestTranscoderReorders(t *testing.T) {
	for _, codec := range []Codec{PCMU, G722} {
		want, got, src := newCall(), newCall(), newSender(t, codec, speech)
		var late Packet
		for i := range 50 {
			p, now := src.next(), want.now
			want.push(p, 1)
			switch i % 10 {
			case 5:
				late = p
			case 6:
				got.Push(p, 1, now)
				clear(p.Payload) // the socket reuses its buffer
				got.Push(late, 1, now.Add(5*time.Millisecond))
			default:
				got.Push(p, 1, now)
			}
		}
		if !reflect.DeepEqual(got.packets, want.packets) {
			t.Errorf("codec %d: reordering by 5 ms changes the output", codec)
		}
	}
}

func TestTranscoderHidesRestarts(t *testing.T) {
	c := newCall()
	for i, codec := range []Codec{PCMU, PCMU, Opus, Opus, PCMA, PCMA, G722, PCMU} {
		src := newSender(t, codec, tone(440, 0.2))
		src.sent, src.seq = -i*123456, uint16(i*1000)
		for range 10 {
			c.push(src.next(), uint32(i/4))
		}
		if level := c.packets[len(c.packets)-1].Level; level < 15 || level > 19 {
			t.Errorf("sender %d has the level %d", i, level)
		}
	}
	c.expectContinuous(t, 80)
}

func TestTranscoderKeepsOpusOrderAndPauses(t *testing.T) {
	c, src := newCall(), newSender(t, Opus, tone(440, 0.2))
	a, b, d := src.next(), src.next(), src.next()
	c.push(a, 1)
	c.push(d, 1)
	c.push(b, 1)
	if !bytes.Equal(c.packets[2].Payload, b.Payload) {
		t.Error("the payload was changed")
	}
	c.packets[1], c.packets[2] = c.packets[2], c.packets[1]
	c.expectContinuous(t, 3)

	c, src = newCall(), newSender(t, PCMU, tone(440, 0.2))
	c.push(src.next(), 1)
	src.sent, c.now = src.sent+5*narrowRate, c.now.Add(5*time.Second)
	c.push(src.next(), 1)
	if p, q := c.packets[0], c.packets[1]; q.Seq != p.Seq+1 || q.Timestamp-p.Timestamp != 5*clockRate+frameTicks {
		t.Errorf("after silence suppression: %+v, then %+v", p, q)
	}
}

func TestTranscoderKeepsTimestampsAfterStall(t *testing.T) {
	c, src := newCall(), newSender(t, PCMU, tone(440, 0.2))
	c.Muted = true
	c.push(src.next(), 1)
	c.now = c.now.Add(10 * time.Second)
	for range 500 {
		c.Push(src.next(), 1, c.now)
	}
	c.expectContinuous(t, 501)

	for range 150 { // lost
		src.next()
	}
	c.now = c.now.Add(3 * time.Second)
	for range 10 {
		c.push(src.next(), 1)
	}
	if p, q := c.packets[500], c.packets[501]; q.Seq-p.Seq != 151 || q.Timestamp-p.Timestamp != 151*frameTicks {
		t.Errorf("after an outage: %+v, then %+v", p, q)
	}
}

func TestTranscoderSavesWork(t *testing.T) {
	amplitude := 0.0005
	c, src := newCall(), newSender(t, PCMU, func(at float64) float64 { return tone(440, amplitude)(at) })
	expect := func(what string, encoded bool, level uint8) {
		t.Helper()
		for range 30 {
			c.push(src.next(), 1)
		}
		if p := c.packets[len(c.packets)-1]; !bytes.Equal(p.Payload, opusSilence) != encoded || p.Level != level {
			t.Errorf("%s: %d bytes at -%d dBov", what, len(p.Payload), p.Level)
		}
	}
	expect("line noise", false, silentLevel)
	amplitude, c.Muted = 0.2, true
	expect("muted speech", false, 17)
	c.Muted = false
	expect("speech", true, 17)

	c.Muted, c.packets = true, nil
	for range 1000 {
		c.Push(src.next(), 1, c.now)
	}
	if n := len(c.packets); n > maxCredit/frameTicks {
		t.Errorf("a flood produced %d frames", n)
	}
}

// FuzzTranscoder reads packets in the form of FuzzInput.
func FuzzTranscoder(f *testing.F) {
	f.Add([]byte{1, 1, 1, 3, 9, 9, 9, 1, 3, 8, 2, 7, 7, 0, 1, 8, 3, 0xf8, 0xff, 0xfe, 0})
	f.Fuzz(func(t *testing.T, stream []byte) {
		c := newCall()
		var p Packet
		for len(stream) > 4 {
			n := min(int(stream[3]), len(stream)-4)
			p.Codec, p.Seq, p.Payload = Codec(stream[0]&3), p.Seq+uint16(int8(stream[1])), stream[4:4+n]
			p.Timestamp += uint32(int8(stream[2])) << (stream[0] >> 3)
			c.push(p, uint32(stream[0]&4))
			stream = stream[4+n:]
		}
		for _, p := range c.packets {
			if opusDuration(p.Payload) == 0 || p.Level > silentLevel {
				t.Errorf("invalid output %+v", p)
			}
		}
	})
}

// BenchmarkTranscoder measures one frame of a caller who speaks.
func BenchmarkTranscoder(b *testing.B) {
	src, packets := newSender(b, PCMA, speech), make([]Packet, 50)
	for i := range packets {
		packets[i] = src.next()
	}
	c := newCall()
	c.Write = func(Packet) {}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		p := packets[i%len(packets)]
		p.Seq, p.Timestamp = uint16(i), uint32(i*narrowFrame)
		c.push(p, 1)
	}
}
