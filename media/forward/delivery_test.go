package forward

import (
	"testing"
	"unsafe"
)

func TestPacketFillsOneCacheLine(t *testing.T) {
	if size := unsafe.Sizeof(packet{}); size > 64 {
		t.Errorf("a packet has %d bytes", size)
	}
}

// Of 100 packets, the publisher's uplink loses 20 and the subscriber's downlink 10. The subscriber misses all 30.
func TestLossCountsWhereItHappened(t *testing.T) {
	for name, tt := range map[string]struct{ nacks, reports, retransmits bool }{
		"NACKs": {nacks: true}, "reports": {reports: true}, "both": {true, true, false}, "with retransmissions": {true, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			source, track := NewSource(newSink(), &Clock{}), NewTrack()
			l := video(source, "")
			track.Feed(source, 1)
			d := subscribed(track, &record{}, 1)
			push := func(seq uint16, at int64) {
				frame := vp8Frame{begins: true, key: seq == 0, plain: true}
				l.Push(rtp{seq: seq, ts: uint32(seq) * 3000, marker: true, payload: frame.payload()}.header(t), Arrival{At: at})
			}
			push(0, ms)
			first := uint16(d.lastOut)
			d.NoteReport(uint32(first), 0)
			l.TakeDelivery()
			d.TakeDelivery()
			var missed []uint16
			for seq := uint16(1); seq <= 100; seq++ {
				if seq%5 != 1 {
					push(seq, 2*ms)
				}
				if seq%5 == 1 || seq%10 == 3 {
					missed = append(missed, first+seq)
				}
			}
			for _, seq := range l.Tick(20*ms, nil) {
				if tt.retransmits {
					push(seq, 30*ms)
				}
			}
			if tt.nacks {
				d.Repeat(missed, 40*ms, nil)
				d.Repeat(missed, 90*ms, nil)
			}
			if tt.reports {
				d.NoteReport(uint32(first)+100, 30)
			}
			if up := l.TakeDelivery(); up.Packets != 100 || up.Lost != 20 {
				t.Errorf("uplink: %+v", up)
			}
			if down, gaps := d.TakeDelivery(); down.Lost < 8 || down.Lost > 10 || gaps != 20 {
				t.Errorf("downlink: %+v, %d gaps", down, gaps)
			}
			push(102, 100*ms)
			push(101, 101*ms)
			if up := l.TakeDelivery(); up.Packets != 2 || up.Lost != 0 {
				t.Errorf("reordering counts as loss: %+v", up)
			}
		})
	}
}

func TestReportedLoss(t *testing.T) {
	var r ReportedLoss
	for _, step := range []struct {
		what           string
		highest, total uint32
		gaps, want     uint64
	}{
		{"the first report", 100, 5, 0, 0},
		{"duplicates make the total negative", 200, 1<<24 - 2, 0, 0},
		{"loss", 300, 8, 0, 10},
		{"an old report", 200, 0, 0, 0},
		{"gaps that the client has not seen yet", 400, 8, 30, 0},
		{"the client reports some of them", 500, 28, 0, 0},
		{"the rest was retransmitted, and hides no later loss", 600, 38, 0, 10},
		{"an impossible total", 700, 5000, 0, 100},
	} {
		if r.Add(step.highest, step.total, step.gaps); r.Take(100) != step.want {
			t.Errorf("%s: want %d lost packets", step.what, step.want)
		}
	}
}
