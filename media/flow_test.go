package media

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/sdp"
	"dragoman/media/srtp"
)

// testFlow owns a flow that receives one VP8 track, and records the flow's calls to its owner.
type testFlow struct {
	flow
	rtcp                 []rtcp.Packet
	timeouts, trackTicks int
	at                   int64 // the time of packets and ticks
}

const testSSRC = 7

func (f *testFlow) sendRTCP(packets []rtcp.Packet)               { f.rtcp = append(f.rtcp, packets...) }
func (*testFlow) requestKeyFrame(in *receiver, l *forward.Layer) { in.sendKeyRequest(l) }
func (f *testFlow) checkTimeout(int64)                           { f.timeouts++ }
func (f *testFlow) tickTracks(int64)                             { f.trackTicks++ }

func newTestFlow(feedback ...string) (*testFlow, *receiver) {
	f := &testFlow{at: int64(time.Second)}
	f.init(flowConfig{owner: f, events: newMailbox(func(bridge.Event) {})})
	in := newReceiver(&f.flow, video)
	m := sdp.Media{SSRCs: []uint32{testSSRC}, Codecs: []sdp.Codec{{Type: 96, Name: "VP8", Rate: 90000, Feedback: feedback}}}
	r := makeRoutes([]negotiatedLine{{mid: "0", in: in, local: m, remote: m, answer: m}}, false)
	f.routes.Store(r)
	in.route.Store(r.mids["0"])
	f.setTracks([]*receiver{in}, nil)
	pub, _ := new(registry).acquire(bridge.NewPublicationID(), bridge.ParticipantID{})
	in.attach(pub, f.at)
	f.connected.Store(true)
	return f, in
}

// receive passes a single-packet key frame to the flow.
func (f *testFlow) receive(pt uint8, seq uint16) { f.receiveFrom(testSSRC, pt, seq) }

func (f *testFlow) receiveFrom(ssrc uint32, pt uint8, seq uint16) {
	b, _ := rtp.Packet{
		Header:  rtp.Header{Version: 2, Marker: true, PayloadType: pt, SequenceNumber: seq, Timestamp: 3000 * uint32(seq), SSRC: ssrc},
		Payload: []byte{0x10, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x80, 0x02, 0x68, 0x01},
	}.Marshal()
	f.ReceiveRTP(b, f.at, nil)
}

func (f *testFlow) advance(ticks int) {
	for range ticks {
		f.at += int64(tick)
		f.tick(f.at)
	}
}

// firstRTCP returns the first packet of a type that the flow has sent, or nil.
func firstRTCP[T rtcp.Packet](f *testFlow) (none T) {
	for _, p := range f.rtcp {
		if found, ok := p.(T); ok {
			return found
		}
	}
	return none
}

func TestFlowCountsDrops(t *testing.T) {
	f, _ := newTestFlow()
	f.receive(96, 1)
	f.receive(96, 1)
	f.receive(100, 2)
	f.ReceiveRTP([]byte{0x80}, f.at, nil)
	f.ReceiveRTCP([]byte{0x80, 201, 0, 9}, nil)
	f.Rejected(srtp.ErrForged)
	f.Rejected(srtp.ErrReplayed)
	f.Rejected(srtp.ErrStale)
	if got, want := f.counts().Dropped, (Drops{Duplicate: 1, Unrouted: 1, Malformed: 2, Forged: 1, Replayed: 1, Stale: 1}); got != want {
		t.Errorf("dropped %+v, want %+v", got, want)
	}
}

func TestFlowSendsFeedback(t *testing.T) {
	f, _ := newTestFlow("nack", "goog-remb")
	f.maxBitrate.Store(300_000)
	f.receive(96, 1)
	f.receive(96, 3)
	f.advance(everySecond)
	if nack := firstRTCP[*rtcp.TransportLayerNack](f); nack == nil || !slices.Equal(expandNACK(nack.Nacks), []uint16{2}) {
		t.Errorf("want a NACK for packet 2, got %v", nack)
	}
	if rr := firstRTCP[*rtcp.ReceiverReport](f); rr == nil || len(rr.Reports) != 1 || rr.Reports[0].TotalLost != 1 {
		t.Errorf("want a report of one lost packet, got %v", rr)
	}
	if remb := firstRTCP[*rtcp.ReceiverEstimatedMaximumBitrate](f); remb == nil || remb.Bitrate != 300_000 {
		t.Errorf("want REMB of 300 kbit/s, got %v", remb)
	}
	if f.trackTicks != 5 {
		t.Errorf("tracks were ticked %d times in a second, want 5", f.trackTicks)
	}
}

func TestFlowRequestsKeyFramesAsNegotiated(t *testing.T) {
	for feedback, wantFIR := range map[string]bool{"": false, "nack pli,ccm fir": false, "ccm fir": true} {
		f, in := newTestFlow(strings.Split(feedback, ",")...)
		f.receive(96, 1)
		in.RequestKey(in.source.Layers()[0])
		fir, pli := firstRTCP[*rtcp.FullIntraRequest](f) != nil, firstRTCP[*rtcp.PictureLossIndication](f) != nil
		if fir != wantFIR || pli == wantFIR {
			t.Errorf("with %q: FIR %v, PLI %v", feedback, fir, pli)
		}
	}
}

func TestFlowOnlyChecksTimeoutUntilConnected(t *testing.T) {
	f, _ := newTestFlow("nack")
	f.connected.Store(false)
	f.receive(96, 1)
	f.receive(96, 3)
	f.advance(everySecond)
	if len(f.rtcp) > 0 || f.trackTicks > 0 || f.timeouts < 5 {
		t.Errorf("%d RTCP packets, %d track ticks, %d timeout checks", len(f.rtcp), f.trackTicks, f.timeouts)
	}
}

// The ticker reads a sender's stream ID at any time, so a track with another stream ID needs a new sender.
func TestSenderIsNotRenamed(t *testing.T) {
	p := &peer{}
	l := &line{kind: audio, out: newSender(&p.flow, audio, "first")}
	p.attach(l, &sendClaim{o: bridge.SendOptions{Streams: [2]string{bridge.Audio: "second"}}})
	if l.out.stream != "first" || !l.out.spent {
		t.Errorf("the sender is %q, to be replaced: %t", l.out.stream, l.out.spent)
	}
}

func TestAudioOnlyFeedbackIsRarer(t *testing.T) {
	for sound, want := range map[bool]int{false: 10, true: 1} {
		f, _ := newTestFlow()
		for seq := range uint16(everySecond) {
			f.recordArrival(arrival{at: f.at, ssrc: testSSRC, seq: seq}, sound)
			f.advance(1)
		}
		reported := 0
		for _, p := range f.rtcp {
			if feedback, ok := p.(*rtcp.TransportLayerCC); ok {
				want--
				reported += int(feedback.PacketStatusCount)
			}
		}
		if want != 0 || reported != everySecond {
			t.Errorf("audio only: %t: %d reports too few, %d packets reported", sound, want, reported)
		}
	}
}

func TestSteadyFlowIsSkippedUntilFeedbackStops(t *testing.T) {
	f, _ := newTestFlow()
	f.receives.Store(false)
	for range everyTwoSeconds {
		f.feedbackAt.Store(f.at)
		f.advance(1)
	}
	steady := f.timeouts
	if f.advance(everySecond); steady != 2 || f.timeouts != steady+4 {
		t.Errorf("%d visits in two seconds with feedback, and %d in one without", steady, f.timeouts-steady)
	}
}

func TestLatePacketOfAnEndedTrackReachesNoOther(t *testing.T) {
	f, in := newTestFlow()
	line := func(mid string, in *receiver, ssrc uint32) negotiatedLine {
		m := sdp.Media{SSRCs: []uint32{ssrc}, Codecs: []sdp.Codec{{Type: 96, Name: "VP8", Rate: 90000}}}
		return negotiatedLine{mid: mid, in: in, local: m, remote: m, answer: m}
	}
	lines := []negotiatedLine{line("0", in, testSSRC), line("1", newReceiver(&f.flow, video), 8)}
	f.routes.Store(makeRoutes(lines, false))
	f.receive(96, 1)
	f.receiveFrom(8, 96, 1)
	f.at += int64(time.Second)
	f.routes.Store(makeRoutes(lines[:1], false))
	f.receiveFrom(8, 96, 2)
	if got := in.source.Layers()[0].SSRC; got != testSSRC {
		t.Errorf("the remaining track forwards SSRC %d", got)
	}
}

func TestPausedSSRCRegainsItsLayer(t *testing.T) {
	f, in := newTestFlow()
	for i, ssrc := range []uint32{testSSRC, 9, testSSRC} {
		f.at += int64(time.Second)
		f.receiveFrom(ssrc, 96, uint16(i))
		if got := in.source.Layers()[0].SSRC; got != ssrc {
			t.Errorf("after a packet of SSRC %d, the track forwards %d", ssrc, got)
		}
	}
}
