package forward

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"dragoman/media/level"
)

// microphone is an audio layer that competes for one slot with a rival at -40 dBov.
type microphone struct {
	*Layer
	down  *Down
	track *Track
	rival *level.Voice
	n     int
}

func newMicrophone(w Writer) *microphone {
	l, d := sound(w)
	one := level.NewSelector(1)
	m := &microphone{Layer: l, down: d, track: l.source.Track(), rival: one.NewVoice()}
	m.track.SetVoice(one.NewVoice())
	d.SetSelective(true)
	m.track.Update(0)
	return m
}

func (m *microphone) now() int64 { return (1000 + 20*int64(m.n)) * ms }

// say pushes packets; level.Unknown leaves the level out.
func (m *microphone) say(t *testing.T, packets int, dBov uint8) {
	t.Helper()
	for range packets {
		m.rival.Packet(time.Duration(m.now()), 40)
		h := rtp{seq: uint16(m.n), ts: uint32(960 * m.n), payload: word(m.n)}.header(t)
		m.Push(h, Arrival{At: m.now(), Level: dBov, HasLevel: dBov != level.Unknown})
		m.n++
	}
}

// timeline returns the position and content of each written packet, and checks the sequence numbers.
func (r *record) timeline(t *testing.T) (all []string, last Header) {
	t.Helper()
	var first Header
	for i, b := range r.packets {
		if err := last.Parse(b); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			first = last
		}
		if last.Seq != first.Seq+uint16(i) {
			t.Errorf("packet %d has sequence number %d after %d", i, last.Seq, first.Seq)
		}
		text := string(last.Payload)
		if text == "\xf8\xff\xfe" && last.Extension(1)[0] == level.Silence {
			text = "silence"
		}
		all = append(all, fmt.Sprintf("%d: %s", (last.TS-first.TS)/960, text))
	}
	return all, last
}

func TestQuietVoiceIsWithheld(t *testing.T) {
	w, everything := &record{}, &record{}
	m := newMicrophone(w)
	m.down.SetRedundant(NoFormat, 0)
	recorder := NewDown(DownConfig{Rate: 48000, Sound: true, Writer: everything})
	recorder.SetFormats(m.down.formats)
	recorder.SetLive(true)
	m.track.Add(recorder, 0)

	m.say(t, 70, 70)
	if !m.track.Withheld() || m.Withheld() != 70 {
		t.Errorf("%d packets are counted as withheld", m.Withheld())
	}
	m.say(t, 1, 20)
	var want []string
	for _, n := range []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 59} {
		want = append(want, fmt.Sprintf("%d: silence", n))
	}
	want = append(want, "67: word 67", "68: word 68", "69: word 69", "70: word 70")
	got, last := w.timeline(t)
	if !slices.Equal(got, want) || m.track.Withheld() {
		t.Errorf("got %q, want %q", got, want)
	}
	// Speech is retransmitted unchanged, and silence is not retransmitted.
	if n := m.down.Repeat([]uint16{last.Seq - 4, last.Seq - 3}, m.now(), nil); n != 1 || !bytes.Equal(w.packets[15], w.packets[11]) {
		t.Errorf("%d retransmissions", n)
	}
	w.packets = w.packets[:15]

	m.say(t, 100, 70)
	got, _ = w.timeline(t)
	if tail := got[len(got)-int(silenceTail/(20*ms)):]; slices.ContainsFunc(tail, func(s string) bool { return s[len(s)-7:] != "silence" }) {
		t.Errorf("the voice ends with %q", tail)
	}
	if all := words(t, everything); len(all) != m.n {
		t.Errorf("a subscription that is not selective got %d of %d packets", len(all), m.n)
	}
}

// With DTX, the tail of silence does not extend to the start of the next word.
func TestPrerollAfterDTX(t *testing.T) {
	w := &record{}
	m := newMicrophone(w)
	m.down.SetRedundant(NoFormat, 0)
	for seq, p := range []struct {
		n    int
		dBov uint8
	}{{0, 70}, {20, 70}, {40, 60}, {41, 20}} {
		m.n = p.n
		m.rival.Packet(time.Duration(m.now()), 40)
		h := rtp{seq: uint16(seq), ts: uint32(960 * m.n), payload: word(m.n)}.header(t)
		m.Push(h, Arrival{At: m.now(), Level: p.dBov, HasLevel: true})
	}
	if got, _ := w.timeline(t); !slices.Equal(got, []string{"0: silence", "40: word 40", "41: word 41"}) {
		t.Errorf("got %q", got)
	}
}

func TestVoiceWithoutLevelsIsForwarded(t *testing.T) {
	w := &record{}
	newMicrophone(w).say(t, 30, level.Unknown)
	if got := words(t, w); len(got) != 30 {
		t.Errorf("got %q", got)
	}
}

// Neither RED nor the preroll carries audio from before an unmute or the end of a pause.
func TestNoAudioFromBeforeResuming(t *testing.T) {
	for name, set := range map[string]func(m *microphone, on bool){
		"mute":  func(m *microphone, on bool) { m.track.Gate(!on, m.now()) },
		"pause": func(m *microphone, on bool) { m.down.SetTarget("", on); m.track.Update(m.now()) },
	} {
		w := &record{}
		m := newMicrophone(w)
		m.say(t, 10, 20)
		set(m, true)
		m.say(t, 10, 20)
		set(m, false)
		w.packets = nil
		// The first packet restores a lost one.
		h := Header{PT: 63, Seq: 21, TS: 960 * 21, Payload: slices.Concat([]byte{0x80 | 111, 960 >> 6, 960 << 2 & 0xff, 7, 111}, word(19), word(21))}
		m.Restore(&h, Arrival{At: m.now()})
		m.n = 21
		m.say(t, 5, 20)
		if _, last := w.timeline(t); len(w.packets) != 5 || last.PT != 63 || bytes.Contains(slices.Concat(w.packets...), []byte("word 1")) {
			t.Errorf("after a %s: %q", name, w.packets)
		}
	}
}

func TestSelectionAllocatesNothing(t *testing.T) {
	m := newMicrophone(nothing{})
	h := rtp{payload: word(1)}.header(t)
	turn := func() {
		for i := range 200 {
			m.n++
			h.Seq, h.TS = uint16(m.n), uint32(960*m.n)
			m.rival.Packet(time.Duration(m.now()), 40)
			m.Push(h, Arrival{At: m.now(), Level: uint8(20 + 50*min(i, 1)), HasLevel: true})
		}
	}
	for range maxSegments {
		turn()
	}
	if n := testing.AllocsPerRun(20, turn); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
