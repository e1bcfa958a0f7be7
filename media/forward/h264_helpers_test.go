package forward

import (
	"bytes"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"testing"

	"dragoman/media/h264"
)

// The formats of the tests, which are also their payload types.
const (
	formatConstrained = 5
	formatMain        = 6
	formatDeclared    = 7
)

var recoverySEI = []byte{6, 6, 1, 0xc4, 0x80}

// golombs encodes numbers, and pads them with ones.
func golombs(numbers ...uint) (b []byte) {
	var text string
	for _, n := range numbers {
		text += fmt.Sprintf("%0*b", 2*bits.Len(n+1)-1, n+1)
	}
	b = bytes.Repeat([]byte{0xff}, len(text)/8+1)
	for i, c := range text {
		b[i/8] &^= byte('1'-c) << (7 - i%8)
	}
	return b
}

func makeSPS(profile byte, id uint, text string) []byte {
	return slices.Concat([]byte{0x67, profile, 0x40, 31}, golombs(id), []byte(text))
}

func makePPS(id, sps uint, text string) []byte {
	return slices.Concat([]byte{0x68}, golombs(id, sps), []byte(text))
}

func makeIDR(pps uint) []byte   { return append([]byte{0x65}, golombs(0, 7, pps)...) }
func makeSlice(pps uint) []byte { return append([]byte{0x41}, golombs(0, 5, pps)...) }

// decoderModel tracks the parameter sets of a stream.
type decoderModel struct{ sets h264.ParameterSets }

// read returns the sets that a slice activates, or "" for another unit.
func (m *decoderModel) read(nal []byte) string {
	u := h264.NewUnit(nal)
	m.sets.Put(u)
	id, isSlice := u.SlicePPS()
	if !isSlice {
		return ""
	}
	_, sps, _ := h264.NewUnit(m.sets.PPS(id)).PPSID()
	return fmt.Sprintf("%x+%x", m.sets.SPS(sps), m.sets.PPS(id))
}

// h264Publisher feeds a track. It appends the number of each slice to its data.
type h264Publisher struct {
	*testing.T
	up     *sink
	track  *Track
	source *Source
	layer  *Layer
	now    int64
	seq    uint16
	ts     uint32
	size   int // of a payload at most; 0: one unit in each packet
	model  decoderModel
	active []string // by slice
	sent   []rtp
	isLost func(rtp) bool
}

func newH264Publisher(t *testing.T) *h264Publisher {
	e := &h264Publisher{T: t, up: newSink(), track: NewTrack(), now: ms, seq: 65530}
	e.source = NewSource(e.up, &Clock{})
	e.track.Feed(e.source, e.now)
	e.addLayer("")
	return e
}

func (e *h264Publisher) addLayer(rid string) {
	e.layer = e.source.Add(Spec{RID: rid, Codec: H264, Format: formatDeclared, Rate: 90000, Repair: true})
	e.layer.DeclareH264(H264Spec{FormatOf: func(profile, _ byte) (int, bool) {
		format, ok := map[byte]int{66: formatConstrained, 77: formatMain}[profile]
		return format, ok
	}})
}

// frame sends the next frame.
func (e *h264Publisher) frame(units ...[]byte) {
	e.now, e.ts = e.now+100*ms, e.ts+9000
	e.send(true, units...)
	e.layer.Tick(e.now, nil)
}

// send sends units with the current timestamp.
func (e *h264Publisher) send(marker bool, units ...[]byte) {
	payloads := slices.Clone(units)
	for i, nal := range payloads {
		if active := e.model.read(nal); active != "" {
			payloads[i] = append(slices.Clone(nal), byte(len(e.active)>>8), byte(len(e.active)))
			e.active = append(e.active, active)
		}
	}
	if e.size > 0 {
		payloads = h264.Packetize(payloads, e.size)
	}
	for i, payload := range payloads {
		e.seq++
		p := rtp{seq: e.seq, ts: e.ts, marker: marker && i == len(payloads)-1, payload: payload}
		e.sent = append(e.sent, p)
		if e.isLost == nil || !e.isLost(p) {
			e.push(p)
		}
	}
}

func (e *h264Publisher) push(p rtp) { e.layer.Push(p.header(e), Arrival{At: e.now}) }

type h264Viewer struct {
	record
	*Down
	of *h264Publisher
}

// watch subscribes a client with formats, or else with the publisher's.
func (e *h264Publisher) watch(cfg DownConfig, formats ...int) *h264Viewer {
	v := &h264Viewer{of: e}
	cfg.Writer, cfg.Rate = &v.record, 90000
	v.Down = NewDown(cfg)
	if len(formats) == 0 {
		formats = []int{formatDeclared}
	}
	for _, n := range formats {
		v.formats[n] = uint8(n)
	}
	v.SetLive(true)
	e.track.Add(v.Down, e.now)
	return v
}

// received returns the packets in the order of their sequence numbers, which must be consecutive.
func (v *h264Viewer) received() (all []Header) {
	v.of.Helper()
	bySeq := map[uint64]Header{}
	for _, b := range v.packets {
		var h Header
		if err := h.Parse(b); err != nil {
			v.of.Fatal(err)
		}
		bySeq[v.extendOutgoing(h.Seq)] = h
	}
	for _, seq := range slices.Sorted(maps.Keys(bySeq)) {
		if all = append(all, bySeq[seq]); uint16(seq) != all[0].Seq+uint16(len(all)-1) {
			v.of.Fatalf("gap before packet %d", len(all)-1)
		}
	}
	if len(all) != len(v.packets) {
		v.of.Fatal("a sequence number was used twice")
	}
	return all
}

// decode checks that each of the publisher's slices activates the same sets as there, and returns their number.
func (v *h264Viewer) decode() (count int) {
	v.of.Helper()
	var model decoderModel
	var nal []byte
	read := func() {
		v.of.Helper()
		active := model.read(nal)
		if active == "" || len(nal) > 100 { // the placeholder
			return
		}
		if want := v.of.active[int(nal[len(nal)-2])<<8|int(nal[len(nal)-1])]; active != want {
			v.of.Fatalf("slice %d has the sets %.100s, want %.100s", count, active, want)
		}
		count++
	}
	for _, h := range v.received() {
		for u := range h264.Units(h.Payload) {
			if nal = append([]byte{u.Header}, u.Body...); !u.Partial {
				read()
			}
		}
		if data, last, ok := h264.Continuation(h.Payload); ok {
			if nal = append(nal, data...); last {
				read()
			}
		}
	}
	return count
}

func (v *h264Viewer) expectSlices(want int) {
	v.of.Helper()
	if got := v.decode(); got != want {
		v.of.Fatalf("%d slices, want %d", got, want)
	}
}

// expectIntact checks that the viewer got exactly these packets, with one offset in their timestamps.
func (v *h264Viewer) expectIntact(want []rtp) {
	v.of.Helper()
	got := v.received()
	if len(got) != len(want) {
		v.of.Fatalf("%d packets, want %d", len(got), len(want))
	}
	for i, h := range got {
		if p := want[i]; !bytes.Equal(h.Payload, p.payload) || h.Marker != p.marker || h.TS-got[0].TS != p.ts-want[0].ts {
			v.of.Fatalf("packet %d is %+v after the timestamp %d, want %+v", i, h, got[0].TS, p)
		}
	}
}

// relay returns the track on another node, which has the packets so far.
func (v *h264Viewer) relay() *h264Publisher {
	next := newH264Publisher(v.of.T)
	next.now, next.active = v.of.now, v.of.active
	for _, h := range v.received() {
		next.layer.Push(&h, Arrival{At: next.now})
	}
	return next
}
