package synth

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
)

func TestFrame(t *testing.T) {
	for _, f := range []Frame{
		{Key: true, Width: 640, Height: 360, Source: 7, Layer: 2, Number: 9, Sent: time.Unix(1, 2)},
		{Source: 7, Number: 1 << 31, Sent: time.Unix(3, 4)},
	} {
		for _, size := range []int{0, MinFrame, 5000} {
			b := f.Append([]byte("before"), size)[6:]
			if len(b) != max(size, MinFrame) {
				t.Errorf("%d bytes, want %d", len(b), size)
			}
			if got, err := ParseFrame(b); err != nil || got != f {
				t.Errorf("%+v %v, want %+v", got, err, f)
			}
			b[rand.N(len(b))] ^= 1
			if _, err := ParseFrame(b); err == nil {
				t.Error("a corrupt frame was accepted")
			}
		}
	}
	if _, err := ParseFrame(make([]byte, MinFrame-1)); err == nil {
		t.Error("a truncated frame was accepted")
	}
}

// script makes the packets of frames.
type script struct {
	payloader codecs.VP8Payloader
	seq       uint16
	ts        uint32
}

func (s *script) frame(f Frame, size int) (all []*rtp.Packet) {
	s.payloader.EnablePictureID = true
	s.ts += 3000
	payloads := s.payloader.Payload(200, f.Append(nil, size))
	for i, p := range payloads {
		all = append(all, &rtp.Packet{
			Header:  rtp.Header{Version: 2, SequenceNumber: s.seq, Timestamp: s.ts, Marker: i == len(payloads)-1},
			Payload: p,
		})
		s.seq++
	}
	return all
}

func video() *Receiver { return NewReceiver("", "video", "VP8", 0) }

// A receiver counts every kind of packet error.
func TestReceiverCounts(t *testing.T) {
	tests := []struct {
		name string
		edit func([]*rtp.Packet) []*rtp.Packet // of ten frames of three packets
		want Stats
	}{
		{"all well", nil, Stats{Frames: 10, KeyFrames: 1}},
		{"reordered", func(p []*rtp.Packet) []*rtp.Packet { p[4], p[6] = p[6], p[4]; return p }, Stats{Frames: 10, KeyFrames: 1, Late: 2}},
		{"doubled", func(p []*rtp.Packet) []*rtp.Packet { return append(p, p[3], p[4]) }, Stats{Frames: 10, KeyFrames: 1, Duplicates: 2}},
		{"lost", func(p []*rtp.Packet) []*rtp.Packet { return append(p[:13:13], p[14:]...) }, Stats{Frames: 4, KeyFrames: 1, Lost: 1, Broken: 1, Undecodable: 5, IDGaps: 1}},
		{"damaged", func(p []*rtp.Packet) []*rtp.Packet {
			p[4].Payload[50] ^= 1
			return p
		}, Stats{Frames: 1, KeyFrames: 1, Broken: 1, Undecodable: 8}},
		{"a frame left out", func(p []*rtp.Packet) []*rtp.Packet {
			p = append(p[:12:12], p[15:]...)
			for i := range p[12:] {
				p[12+i].SequenceNumber -= 3
			}
			return p
		}, Stats{Frames: 4, KeyFrames: 1, Undecodable: 5, IDGaps: 1}},
		{"time goes back", func(p []*rtp.Packet) []*rtp.Packet { p[29].Timestamp -= 6000; return p }, Stats{Frames: 10, KeyFrames: 1, Backward: 1}},
		{"padding", func(p []*rtp.Packet) []*rtp.Packet {
			return append(p, &rtp.Packet{Header: rtp.Header{SequenceNumber: p[29].SequenceNumber + 1}})
		}, Stats{Frames: 10, KeyFrames: 1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s, r := &script{seq: 65530}, video()
			var all []*rtp.Packet
			for i := range uint32(10) {
				all = append(all, s.frame(Frame{Key: i == 0, Source: 1, Number: i, Sent: time.Now()}, 500)...)
			}
			if tt.edit != nil {
				all = tt.edit(all)
			}
			now := time.Now()
			for _, p := range all {
				r.Push(p, now)
			}
			r.drain(now)
			r.drain(now.Add(2 * lossTimeout))
			got := r.Stats()
			want := tt.want
			want.Kind, want.Codec, want.Level = "video", "VP8", 127
			want.Packets, want.Bytes, want.Last, want.First, want.FirstFrame, want.MaxDelay = got.Packets, got.Bytes, got.Last, got.First, got.FirstFrame, got.MaxDelay
			want.Latest = got.Latest
			if got != want {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
		})
	}
}

// After a switch of layer or camera only a key frame will do.
func TestReceiverWantsKeyFrames(t *testing.T) {
	s, r := &script{}, video()
	for i, f := range []Frame{
		{Key: true, Source: 1, Number: 0},
		{Source: 1, Number: 1},
		{Source: 1, Layer: 1, Number: 2}, // another layer
		{Key: true, Source: 1, Layer: 1, Number: 3},
		{Key: true, Source: 2, Number: 0},
		{Source: 2, Number: 1},
	} {
		for _, p := range s.frame(f, 100) {
			r.Push(p, time.Unix(int64(i), 0))
		}
	}
	if r.Stats().Frames != 5 || r.Stats().Undecodable != 1 || r.Stats().Switches != 2 || r.Stuck() {
		t.Errorf("%+v", r.Stats())
	}
}

func TestReceiverHears(t *testing.T) {
	r := NewReceiver("", "audio", "opus", 1)
	for i, level := range []uint8{30, 127, 127, 40} {
		p := &rtp.Packet{Header: rtp.Header{Version: 2, SequenceNumber: uint16(i), Timestamp: uint32(i)}, Payload: make([]byte, 80)}
		if err := p.SetExtension(1, []byte{level}); err != nil {
			t.Fatal(err)
		}
		r.Push(p, time.Unix(0, 0))
	}
	if r.Stats().Loud != 2 || r.Stats().Silent != 2 || r.Stats().Level != 40 {
		t.Errorf("%+v", r.Stats())
	}
	for i, size := range []int{80, 3} { // packets without a level
		r.Push(&rtp.Packet{Header: rtp.Header{Version: 2, SequenceNumber: uint16(4 + i), Timestamp: 4}, Payload: make([]byte, size)}, time.Unix(0, 0))
	}
	if r.Stats().Loud != 3 || r.Stats().Silent != 3 || r.Stats().Level != 127 {
		t.Errorf("%+v", r.Stats())
	}
	r = NewReceiver("", "audio", "opus", 1)
	r.Push(&rtp.Packet{Payload: append([]byte{0xf8, 0xff, 0xfe}, make([]byte, 77)...)}, time.Unix(0, 0))
	if r.Stats().Silent != 1 || r.Stats().Wrong != 0 {
		t.Errorf("LiveKit's silence: %+v", r.Stats())
	}
}

// connect lets p offer and q answer.
func connect(ctx context.Context, t *testing.T, p, q *Peer) {
	t.Helper()
	offer, err := p.Offer(ctx)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := q.Answer(ctx, offer)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Accept(ctx, answer); err != nil {
		t.Fatal(err)
	}
}

func TestMunge(t *testing.T) {
	in := strings.Join([]string{
		"m=video 9 UDP/TLS/RTP/SAVPF 96 97 98 99", "a=rtpmap:96 VP8/90000", "a=rtpmap:97 rtx/90000", "a=fmtp:97 apt=96",
		"a=rtpmap:98 VP9/90000", "a=rtpmap:99 rtx/90000", "a=fmtp:99 apt=98", "a=candidate:1", "a=end-of-candidates", "",
	}, "\r\n")
	out := MungeSpreed(in)
	for _, line := range []string{"a=rtpmap:97 rtx", "a=fmtp:97 apt=96"} {
		if strings.Contains(out, line) {
			t.Errorf("%s is still there", line)
		}
	}
	if !strings.Contains(out, "a=rtpmap:99") || !strings.Contains(out, "96 97 98 99") {
		t.Error(out)
	}
	if bare := withoutCandidates(in); strings.Contains(bare, "candidate") || !strings.Contains(bare, "apt=98") {
		t.Error(bare)
	}
}

// Close returns even if Pion deadlocks.
func TestCloseIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usual, release := CloseConnection, make(chan struct{})
		defer func() { CloseConnection = usual }()
		defer close(release)
		CloseConnection = func(pc *webrtc.PeerConnection) error {
			<-release
			return pc.GracefulClose()
		}
		c := NewClient(Config{})
		if _, err := c.Peer(); err != nil {
			t.Error(err)
		}
		begin := time.Now()
		c.Close()
		synctest.Wait()
		if took := time.Since(begin); took != closeTimeout {
			t.Errorf("Close took %s, want %s", took, closeTimeout)
		}
	})
}
