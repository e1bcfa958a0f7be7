// Package oneway detects audio that is lost completely in one direction, by comparing the node's packet counters with
// the client's RTCP reports (RFC 3550, 6.4).
//
// The absence of packets is never a fault: one side must have sent packets that the other has not received. Mutes,
// silence suppression and withheld voices therefore need no special case. Time advances only with the checks, so a
// stalled node does not blame its clients. The types are not safe for concurrent use, and their zero values are ready.
package oneway

import "time"

const (
	// Interval is the time between two checks.
	Interval = 400 * time.Millisecond
	// window is the shortest fault. Browsers report on audio every 2.5 to 7.5 s, so detection takes less than 10 s.
	window = 2 * time.Second
	// minPackets is the number of consecutive lost packets that make a fault. Opus with DTX sends them in one window.
	minPackets = 5
)

// Uplink watches one audio stream from a client.
type Uplink struct {
	received uint64        // at the latest check
	idle     time.Duration // since received has changed, or since the client was last known to send nothing
	missing  int64         // packets that the client has sent after the last one that arrived

	// At the latest sender report.
	reported   bool
	ssrc, sent uint32
	baseline   uint64 // the value of received
}

// NoteReport records the packet count of a sender report. received counts the packets that have arrived, or whose loss
// a later packet has shown.
func (u *Uplink) NoteReport(ssrc, sent uint32, received uint64) {
	u.noteReceived(received)
	switch more := int64(int32(sent - u.sent)); {
	case !u.reported && received == 0:
		u.missing = int64(sent)
	case !u.reported || ssrc != u.ssrc || more <= 0 || received < u.baseline:
		u.missing, u.idle = 0, 0
	default:
		u.missing += max(more-int64(received-u.baseline), 0)
	}
	u.reported, u.ssrc, u.sent, u.baseline = true, ssrc, sent, received
}

func (u *Uplink) noteReceived(received uint64) {
	if received != u.received {
		u.received, u.idle, u.missing = received, 0, 0
	}
}

// Check returns for how long the client's audio has been lost, or 0. The loss of audio that is not wanted does not count.
func (u *Uplink) Check(received uint64, wanted bool) time.Duration {
	const minIdle = window + time.Second // the usual stalls of Wi-Fi and TCP are shorter
	u.idle += Interval
	u.noteReceived(received)
	if !wanted {
		u.idle = 0
	}
	if u.missing < minPackets || u.idle < minIdle {
		return 0
	}
	return u.idle
}

// Stream is the state of one audio stream to a client.
type Stream struct {
	sent     [window / Interval]uint16 // the highest sequence number at each recent check, oldest first
	sampled  bool
	reported uint32 // the extended highest sequence number of the latest report
}

// Sample records the highest sequence number at a check, and reports whether packets were sent in the last window.
func (s *Stream) Sample(seq uint16) (sending bool) {
	if !s.sampled {
		s.sampled = true
		for i := range s.sent {
			s.sent[i] = seq
		}
	}
	copy(s.sent[:], s.sent[1:])
	s.sent[len(s.sent)-1] = seq
	return seq != s.sent[0]
}

// isMissing reports whether a client with this highest sequence number lacks a whole window of packets. Those of the
// window's second half may still be in flight, so the first half must have some.
func (s *Stream) isMissing(highest uint16) bool {
	oldest, middle, newest := s.sent[0], s.sent[len(s.sent)/2], s.sent[len(s.sent)-1]
	return middle != oldest && int16(oldest-highest) >= 0 && newest-highest >= minPackets
}

// isLagging reports whether such a client lacks the packets of the last two checks.
func (s *Stream) isLagging(highest uint16) bool {
	previous, newest := s.sent[len(s.sent)-2], s.sent[len(s.sent)-1]
	return newest != previous && int16(previous-highest) > 0
}

// Downlink watches all audio that one connection carries to a client.
type Downlink struct {
	unconfirmed time.Duration // for how long audio was sent since the client last reported new packets
	idle        time.Duration // since audio was sent
	reporting   bool          // RTCP has arrived that could have confirmed that audio
	proven      bool          // the client has ever reported on a stream
	lagging     bool          // its latest report may show the start of a fault, after which a browser omits the stream
	faulted     bool          // a fault lasted until the audio paused
	age         time.Duration // of the fault when it was detected; 0: no fault
}

// NoteRTCP records that the client sends RTCP. A client reports nothing about a stream of which it has no recent packet.
func (d *Downlink) NoteRTCP() { d.reporting = d.reporting || d.unconfirmed >= window }

// NoteReception records that the client receives other RTP, so that its first report on audio was probably lost.
func (d *Downlink) NoteReception() {
	if !d.proven {
		d.proven, d.age = true, 0
	}
}

// HasReception reports whether the client is known to have received RTP.
func (d *Downlink) HasReception() bool { return d.proven }

// NoteReport records the extended highest sequence number of a reception report. If the report is delayed or its
// numbers may have been rewritten, exact is false, and only their progress counts.
func (d *Downlink) NoteReport(s *Stream, highest uint32, exact bool) {
	advanced := highest != s.reported
	s.reported, d.proven = highest, true
	confirmed := Downlink{proven: true, lagging: exact && s.isLagging(uint16(highest))}
	switch {
	case advanced && (!exact || int16(uint16(highest)-s.sent[0]) > 0):
		*d = confirmed
	case d.age > 0: // only a recent packet ends a fault
	case s.isMissing(uint16(highest)):
		if d.unconfirmed >= window { // otherwise another stream has just arrived
			d.age = (d.unconfirmed + window) / 2
		}
	case advanced:
		*d = confirmed
	}
}

// Check returns the age of the fault at its detection, or 0. sending is set if Sample has returned true for any stream.
func (d *Downlink) Check(sending bool) time.Duration {
	const (
		oneReport      = 8 * time.Second
		severalReports = 24 * time.Second // without another sign of a fault, reports may just have been lost
		maxIdle        = 4 * time.Second
	)
	if !sending {
		if d.idle += Interval; d.idle >= maxIdle {
			d.pause()
		}
		return d.age
	}
	d.idle = 0
	d.unconfirmed += Interval
	suspect := d.lagging || d.faulted || d.reporting && (!d.proven || d.unconfirmed >= severalReports)
	if d.age == 0 && suspect && d.unconfirmed >= oneReport {
		d.age = d.unconfirmed
	}
	return d.age
}

// pause ends a fault while no audio is sent. Short utterances still add up to the next one.
func (d *Downlink) pause() {
	switch {
	case d.age > 0:
		*d = Downlink{proven: d.proven, faulted: true}
	case d.proven || d.faulted:
		d.lagging = false
	default:
		*d = Downlink{}
	}
}
