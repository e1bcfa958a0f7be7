package media

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/pion/rtp"
	"github.com/thesyncim/gopus"

	"dragoman/bridge"
)

// hop is an inlet and an outlet of the same publication.
type hop struct {
	in  *InletStream
	out *Outlet
	at  rtp.Header
	buf []byte
}

func newHop(tb testing.TB, e *Engine, in *Inlet, track bridge.Track, codec string, payload []byte) *hop {
	tb.Helper()
	s, err := in.AddStream(track, "", codec)
	if err != nil {
		tb.Fatal(err)
	}
	h := &hop{in: s, buf: append(make([]byte, 12), payload...)}
	h.buf[0] = 0x80
	h.out, err = e.NewOutlet(OutletConfig{
		Publication: in.feed.pub.id, Track: track,
		Write: func(p *rtp.Header, _ []byte, _ uint8, _ bool) error { h.at = *p; return nil },
	})
	if err != nil {
		tb.Fatal(err)
	}
	return h
}

// push hands in the next packet.
func (h *hop) push(tb testing.TB, step uint32) {
	binary.BigEndian.PutUint16(h.buf[2:], binary.BigEndian.Uint16(h.buf[2:])+1)
	binary.BigEndian.PutUint32(h.buf[4:], binary.BigEndian.Uint32(h.buf[4:])+step)
	if err := h.in.Write(h.buf, 30, true); err != nil {
		tb.Fatal(err)
	}
}

func newHops(tb testing.TB) (sound, picture *hop) {
	tb.Helper()
	cfg := Default()
	cfg.UDP, cfg.TCP, cfg.Engine = "127.0.0.1:0", "", "portable"
	e, err := New(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { e.Close() })
	in, err := e.NewInlet(bridge.NewPublicationID(), func(string) {})
	if err != nil {
		tb.Fatal(err)
	}
	in.SetAvailability(Availability{Open: [2]bool{true, true}})
	body := make([]byte, 1100) // of a key frame, with a picture id
	copy(body, []byte{0x90, 0x80, 0x81, 0x01, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x80, 0x02, 0x68, 0x01})
	sound, picture = newHop(tb, e, in, bridge.Audio, "opus", make([]byte, 80)), newHop(tb, e, in, bridge.Video, "VP8", body)
	sound.push(tb, 960)
	picture.push(tb, 3000)
	return sound, picture
}

// An inlet's sender reports keep its audio and video in sync at the outlets.
func TestInletReports(t *testing.T) {
	sound, picture := newHops(t)
	const ntp = 5000 << 32
	after := func(h *hop, rate float64) float64 {
		h.in.SenderReport(ntp, binary.BigEndian.Uint32(h.buf[4:])+uint32(rate)) // a second after its packet
		ts, _, _, ok := h.out.down.Report(h.in.in.engine.now())
		if !ok || h.at.Timestamp == 0 {
			t.Fatal("nothing was sent")
		}
		return float64(int32(ts-h.at.Timestamp))/rate - 1 // seconds since the report
	}
	if a, v := after(sound, 48000), after(picture, 90000); math.Abs(a-v) > 0.02 {
		t.Errorf("audio is %.3f s and video %.3f s after the report", a, v)
	}
}

func TestHopDoesNotAllocate(t *testing.T) {
	sound, picture := newHops(t)
	for range 2000 { // until the ring is fully allocated
		sound.push(t, 960)
		picture.push(t, 3000)
	}
	for what, h := range map[string]*hop{"audio": sound, "video": picture} {
		before := h.out.Stats().Packets
		if n := testing.AllocsPerRun(500, func() { h.push(t, 960) }); n > 0 {
			t.Errorf("%v allocations per packet of %s", n, what)
		}
		if h.out.Stats().Packets < before+500 {
			t.Errorf("%s: %+v", what, h.out.Stats())
		}
	}
}

// BenchmarkHop measures a packet's path from an inlet to an outlet.
func BenchmarkHop(b *testing.B) {
	for i, what := range []string{"sound", "picture"} {
		b.Run(what, func(b *testing.B) {
			sound, picture := newHops(b)
			h := []*hop{sound, picture}[i]
			b.SetBytes(int64(len(h.buf)))
			b.ReportAllocs()
			for b.Loop() {
				h.push(b, 960)
			}
		})
	}
}

// LiveKit servers send no audio levels. A loud microphone must still displace a quiet one.
func TestInletsWithoutLevelsCompete(t *testing.T) {
	cfg := Default()
	cfg.UDP, cfg.TCP, cfg.Engine, cfg.MaxSpeakers = "127.0.0.1:0", "", "portable", 1
	e, err := New(cfg)
	mustSucceed(t, err)
	t.Cleanup(func() { e.Close() })
	microphone := func(amplitude float64) *hop {
		encoder, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: 48000, Channels: 1, Application: gopus.ApplicationVoIP})
		mustSucceed(t, err)
		pcm, payload := make([]float32, 960), make([]byte, 1000)
		for i := range pcm {
			pcm[i] = float32(amplitude * math.Sin(float64(i)/16))
		}
		n, err := encoder.Encode(pcm, payload)
		mustSucceed(t, err)
		in, err := e.NewInlet(bridge.NewPublicationID(), func(string) {})
		mustSucceed(t, err)
		in.SetAvailability(Availability{Open: [2]bool{true}, MicrophoneOf: "room"})
		return newHop(t, e, in, bridge.Audio, "opus", payload[:n])
	}
	quiet, loud := microphone(0.002), microphone(0.5)
	for _, h := range []*hop{quiet, loud, quiet, loud, quiet} {
		h.buf[3]++ // the sequence number
		mustSucceed(t, h.in.Write(h.buf, 0, false))
	}
	if q, l := quiet.out.pub.tracks[bridge.Audio].Withheld(), loud.out.pub.tracks[bridge.Audio].Withheld(); !q || l {
		t.Errorf("withheld: the quiet microphone %t, the loud one %t", q, l)
	}
}

func TestInletRequestsMissingAudio(t *testing.T) {
	h, _ := newHops(t)
	requests := make(chan []uint16, 16)
	var err error
	h.in, err = h.in.in.AddRepairedStream(bridge.Audio, "", "opus", func(seqs []uint16) { requests <- seqs })
	if err != nil {
		t.Fatal(err)
	}
	h.push(t, 960)
	lost := binary.BigEndian.Uint16(h.buf[2:]) + 1
	binary.BigEndian.PutUint16(h.buf[2:], lost)
	h.push(t, 1920)
	if got := <-requests; len(got) != 1 || got[0] != lost {
		t.Errorf("packets %v are requested in place of %d", got, lost)
	}
}
