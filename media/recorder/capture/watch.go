package capture

import (
	"errors"
	"strings"
	"time"

	"github.com/thesyncim/gopus"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/frames"
)

const (
	// MinLoss is the shortest period without media that counts as a loss.
	MinLoss = 5 * time.Second
	// lossRefresh is the interval at which a continuing loss is noted again, so that a crash does not shorten it much.
	lossRefresh = 30 * time.Second
	// maxHole is the longest pause of a steady sender. Opus with DTX sends a packet every 400 ms.
	maxHole = time.Second
	// unusableRun is how long packets must arrive without yielding media to count as unusable.
	unusableRun = 2 * time.Second
	// maxDetail is the size limit of a loss's detail, in bytes.
	maxDetail = 160
)

// A sender is steady after it has sent this much media without a pause. Silence from any other sender may be DTX or an
// unchanged image.
const (
	steadyCamera  = time.Second
	steadySilence = 5 * time.Second
	steadyAudio   = time.Minute
)

var errTooManyFiles = errors.New("the codec has changed too often")

// LossReport reports a loss of a running capture. A later report with the same Start replaces it, and retracts it if
// the Length is below MinLoss.
type LossReport struct {
	recording.Loss
	User    bridge.UserID
	IsFirst bool // of its track
}

// watch finds the periods in which a live track should yield media, and does not. Media is due from a track that has
// not started, from a steady sender, from a participant who talks, and while unusable packets arrive.
type watch struct {
	source    *source
	track     bridge.Track
	receiver  *frames.Receiver
	reception *reception

	in       *frames.Input // that the following fields describe
	live     bool
	started  bool          // the input has yielded media
	last     time.Duration // of the latest media
	seenAt   time.Duration // when that media arrived
	arrivals uint64        // see countArrivals
	steady   float64       // the sender is steady from 1

	due            time.Duration // the start of the period without media; forever: none is due
	runFrom, runTo time.Duration // of the latest packets that have yielded nothing
	unusable       bool
	notedAt        time.Duration // 0: the period was not noted
	reported       bool          // an earlier period was
}

func newWatch(s *source, track bridge.Track, r *frames.Receiver, stats *reception) watch {
	return watch{source: s, track: track, receiver: r, reception: stats, last: -1, due: forever}
}

// watchTracks examines the media that the tracks have yielded since the previous call. It must precede writeUntil.
func (s *source) watchTracks(now time.Duration) {
	now = min(now, s.removed)
	audio, video := &s.watches[bridge.Audio], &s.watches[bridge.Video]
	for _, p := range s.audio.packets {
		if p.at > audio.last && s.canStore(audio, "") && isValidOpus(p.data) {
			audio.addMedia(p.at, now, p.steadyAfter())
		}
	}
	for i := range s.video.Frames {
		if f := &s.video.Frames[i]; f.At > video.last && !f.Incomplete && s.canStore(video, f.Codec) {
			video.addMedia(f.At, now, steadyCamera)
		}
	}
	audio.advance(now, s.info.Audio)
	video.advance(now, s.info.Video)
}

// canStore reports whether the source has, or can open, a file for a track. codec is empty for audio.
func (s *source) canStore(w *watch, codec string) bool {
	if s.files < maxFiles || s.file != nil && (codec == "" && s.file.hasAudio || codec != "" && codec == s.file.codec) {
		return true
	}
	w.reception.noteFault(errTooManyFiles)
	return false
}

func isValidOpus(packet []byte) bool {
	_, err := gopus.ParsePacket(packet)
	return err == nil
}

// steadyAfter returns the duration of such packets that shows a steady sender.
func (p audioPacket) steadyAfter() time.Duration {
	if p.level >= quietLevel || len(p.data) <= len(silentOpus) {
		return steadySilence
	}
	return steadyAudio
}

// addMedia ends the period without media.
func (w *watch) addMedia(at, now, steadyAfter time.Duration) {
	if hole := at - w.last; w.started && hole <= maxHole {
		w.steady += hole.Seconds() / steadyAfter.Seconds()
	} else {
		w.steady = 0
	}
	w.addOutage()
	w.endPeriod(at)
	w.started, w.last, w.seenAt = true, at, now
	if w.live && w.steady >= 1 && !w.mayPause() {
		w.due = at
	}
}

// mayPause reports whether the track may stop sending at any time.
func (w *watch) mayPause() bool {
	if w.track == bridge.Video {
		return w.source.info.Kind == bridge.Screen
	}
	return w.source.info.Intermittent
}

// isDueAtStart reports whether the track must yield media when it becomes live.
func (w *watch) isDueAtStart() bool {
	switch info := w.source.info; {
	case info.Encrypted:
		return true
	case w.started:
		return w.steady >= 1 && !w.mayPause()
	case w.track == bridge.Video:
		return true
	default: // a microphone that has ever sent a packet may be in a pause
		return !info.Intermittent && info.Kind != bridge.Screen && (w.in == nil || w.in.Received() == 0)
	}
}

// expect makes media due from a time.
func (w *watch) expect(from time.Duration) {
	if w.live {
		w.due = min(w.due, max(from, w.last, 0))
	}
}

// addOutage makes media due for the time of a long run of lost packets.
func (w *watch) addOutage() {
	if r := w.reception; r.outageFrom != forever {
		w.expect(r.outageFrom)
		r.outageFrom = forever
	}
}

// advance follows the track's state, and notes a period that has become a loss.
func (w *watch) advance(now time.Duration, state bridge.TrackState) {
	live := state == bridge.Live && w.source.removed == forever
	if replaced := w.in != w.receiver.Input(); replaced || live != w.live {
		w.endPeriod(now)
		if replaced {
			w.in, w.started, w.steady = w.receiver.Input(), false, 0
			w.arrivals = w.countArrivals()
		}
		w.live = live
		if w.isDueAtStart() {
			w.expect(now)
		}
	}
	w.addOutage()
	w.checkArrivals(now)
	wait := MinLoss + frames.MaxLate // stalled media may still arrive
	if w.unusable || !w.started {
		wait = 2 * MinLoss
	}
	if w.notedAt == 0 && now-w.due >= wait || w.notedAt > 0 && now-w.notedAt >= lossRefresh {
		w.note(now, true)
	}
}

// countArrivals returns a number that changes when packets arrive. An outlet withholds video until a key frame.
func (w *watch) countArrivals() uint64 {
	if w.track == bridge.Video && w.in != nil {
		return w.in.Received()
	}
	return w.reception.delivered
}

// checkArrivals detects unusable packets. Single ones prove nothing, because they may belong to another simulcast layer.
func (w *watch) checkArrivals(now time.Duration) {
	before := w.arrivals
	w.arrivals = w.countArrivals()
	if w.arrivals <= before || !w.live || w.started && now-w.seenAt < maxHole {
		return
	}
	if now-w.runTo > unusableRun || w.runTo == 0 {
		w.runFrom = now
	}
	w.runTo = now
	if now-w.runFrom >= unusableRun || w.track == bridge.Video && (w.reception.fault != nil || !w.started) {
		w.unusable = true
		w.expect(w.runFrom)
	}
}

// endPeriod notes the period without media if it is a loss, or was noted as one.
func (w *watch) endPeriod(at time.Duration) {
	if w.notedAt > 0 || at-w.due >= MinLoss {
		w.note(at, false)
	}
	w.due, w.runTo, w.unusable, w.notedAt = forever, 0, false, 0
	w.reception.fault, w.reception.outageFrom = nil, forever
}

func (w *watch) findCause() (_ recording.Cause, detail string) {
	switch fault := w.reception.fault; {
	case w.source.info.Encrypted:
		return recording.Encrypted, ""
	case errors.Is(fault, frames.ErrQueueFull):
		return recording.Overload, ""
	case errors.Is(fault, frames.ErrPacketLoss):
		return recording.PacketLoss, ""
	case fault != nil:
		text := fault.Error()
		return recording.Undecodable, strings.ToValidUTF8(text[:min(len(text), maxDetail)], "")
	case !w.unusable:
		return recording.NoPackets, ""
	case w.track == bridge.Video:
		return recording.NoKeyFrame, ""
	}
	return recording.Undecodable, ""
}

// note writes the period until a time to the index, and reports it.
func (w *watch) note(until time.Duration, ongoing bool) {
	s, info := w.source.session, w.source.info
	e := Event{
		Millis: w.due.Milliseconds(), Type: EventLoss, Source: w.source.number, Participant: info.Participant, Name: info.Name,
		Screen: info.Kind == bridge.Screen, Track: trackNames[w.track], Length: max(until-w.due, 0).Milliseconds(), Ongoing: ongoing,
	}
	e.Cause, e.Reason = w.findCause()
	s.note(w.due, e)
	if s.onLoss != nil {
		s.onLoss(LossReport{Loss: e.toLoss(s.start), User: info.User, IsFirst: !w.reported})
	}
	w.notedAt, w.reported = until, true
}

// ExpectAudio notes that a participant has started to talk, so that its microphone must yield audio.
func (c *Capture) ExpectAudio(id bridge.ParticipantID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.checkOpen() == nil {
		now := time.Since(c.start)
		c.changes = append(c.changes, func(s *session) { s.expectAudio(id, now) })
	}
}

// expectAudio does nothing if any source of the participant has recent audio, because the event may lag behind it.
func (s *session) expectAudio(id bridge.ParticipantID, now time.Duration) {
	var microphone *watch
	for _, src := range s.sources {
		switch w := &src.watches[bridge.Audio]; {
		case src.info.Participant != id || !w.live:
		case microphone != nil, w.started && now-w.seenAt < unusableRun: // with two, either may have the speech
			return
		default:
			microphone = w
		}
	}
	if microphone != nil {
		microphone.expect(now)
	}
}
