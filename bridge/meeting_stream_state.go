package bridge

import (
	"slices"
	"time"
)

// This file derives Info.Stream from a room's recorders. Files and streams each await a successor, and each can be stopped alone.

// products is a set of the things that recorders produce.
type products uint8

const (
	files products = 1 << iota
	streams
)

// streamState is a room's state of its public streams.
type streamState struct {
	shown *Stream // see Info.Stream

	awaited products  // their recorders are lost, or not yet claimed
	until   time.Time // the end of that wait

	clearance time.Time // when the next member's StreamDelay ends
	report    time.Time // of the next reportOmitted
}

// productsOf returns what a service with the given attributes produces.
func productsOf(attrs map[string]string) products {
	switch attrs[AttrStream] {
	case "":
		return files
	case StreamOnly:
		return streams
	}
	return files | streams
}

// products returns what a member produces as a recorder.
func (m *member) products() products {
	if !m.isService() {
		return files
	}
	return productsOf(m.Attrs)
}

// products returns what a recorded room produces. The receiver may be nil.
func (s *Stream) products() products {
	switch {
	case s == nil:
		return files
	case s.Only:
		return streams
	}
	return files | streams
}

func (r *room) listFileRecorders() []*member {
	return slices.DeleteFunc(slices.Clone(r.recorders), func(m *member) bool { return m.products()&files == 0 })
}

// findProducts returns the products of the recorders for which skip is false.
func (r *room) findProducts(skip func(*member) bool) (all products) {
	for _, m := range r.recorders {
		if !skip(m) {
			all |= m.products()
		}
	}
	return all
}

// deriveStream returns the value of Info.Stream for the current recorders.
func (r *room) deriveStream() *Stream {
	was, all := r.stream.shown, r.stream.awaited
	next := Stream{Remote: true}
	for _, m := range r.recorders {
		if all |= m.products(); m.products()&streams != 0 {
			next.Outputs = append(next.Outputs, parseOutputs(m.Attrs[AttrOutputs])...)
			next.Remote = next.Remote && m.IsRemote()
		}
	}
	switch {
	case all&streams == 0:
		return nil
	case was == nil:
		next.ID = StreamID(r.stamp())
	case r.stream.awaited&streams != 0:
		next = *was
	default:
		next.ID = was.ID
	}
	next.Only = all&files == 0
	return &next
}

// updateStream sets Info.Stream after a change of the recorders. It precedes the event Recording at the start, and follows it at
// the end, so that no session takes a stream for a recording.
func (r *room) updateStream() {
	next := r.deriveStream()
	if next == nil {
		r.stream.report = time.Time{}
	} else if r.stream.report.IsZero() {
		r.stream.report = time.Now().Add(omittedInterval)
	}
	if next.Equal(r.stream.shown) {
		return
	}
	was := r.info()
	r.stream.shown, r.changes.unsaved = next, true
	is := r.info()
	if is.IsRecorded() && !was.IsRecorded() {
		r.markMissedRecording()
	}
	r.broadcast(RoomChanged{Room: is})
	if was.IsRecorded() && !is.IsRecorded() {
		r.endFileConsent()
	}
}

// endFileConsent withdraws the consent to a recording that has ended while the stream continues.
func (r *room) endFileConsent() {
	for _, m := range r.members.order {
		if a := &m.attendance; m.Consent == ConsentYes && a.AgreedStream == everyStream {
			a.AgreedStream = r.stream.shown.ID
		}
	}
	r.supersedeConsent()
	r.resetConsent()
}

// awaitProducts keeps the products that only a departing service has, if the room is both streamed and recorded.
func (r *room) awaitProducts(m *member) {
	lost := m.products() &^ r.findProducts(func(o *member) bool { return o == m })
	if lost != 0 && r.stream.shown != nil && !r.decided.Recording.hasStopped(m) {
		r.stream.awaited |= lost
		r.stream.until = time.Now().Add(recorderGrace)
	}
}

// stopAwaiting ends the wait for the successors with some products.
func (r *room) stopAwaiting(p products) {
	if r.stream.awaited &^= p; r.stream.awaited == 0 {
		r.stream.until = time.Time{}
	}
}

// expireStream handles the deadlines of streamState.
func (r *room) expireStream(now time.Time, past func(time.Time) bool) {
	if past(r.stream.until) {
		r.stopAwaiting(files | streams)
		r.updateStream()
	}
	if past(r.stream.clearance) {
		r.clearMembers(now)
	}
	if past(r.stream.report) {
		r.reportOmitted(now)
	}
}

// StopStreams removes the services that stream the room, also if they write a file. Other recordings continue. It requires Managing.
type StopStreams struct{}

func (StopStreams) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	switch s := r.stream.shown; {
	case s == nil:
	case s.Remote:
		return Errorf(Forbidden, "the stream runs on another server").WithReason("refusal.remoteStream")
	default:
		r.stopProduct(streams, m)
	}
	return nil
}

// stopProduct applies a moderator's stop of either the files or the streams.
func (r *room) stopProduct(p products, by *member) {
	d := &r.decided.Recording
	isStopped := func(m *member) bool { return m.products()&p != 0 }
	if r.stream.shown == nil || r.findProducts(isStopped)|r.stream.awaited&^p == 0 {
		var actor ParticipantID
		if r.info().IsRecorded() { // dialects report the actor as having stopped a recording
			actor = by.actorID()
		}
		r.endRecording(actor)
		d.Stopped = r.stamp()
		return
	}
	if p == files {
		d.FilesStopped = r.stamp()
	} else {
		d.StreamsStopped = r.stamp()
	}
	r.stopAwaiting(p)
	for _, m := range slices.Clone(r.recorders) {
		switch {
		case d.hasStopped(m):
			r.applyRemoval(m, Removal{ID: m.ID})
		case isStopped(m) && !m.IsRemote():
			r.removeRecorder(m)
		}
	}
	r.updateStream()
}

// mayMerge reports whether an event may replace an unread one with the same key. A session must read the start of a stream before
// Recording, and the last state of its outputs before its end.
func mayMerge(unread, e Event) bool {
	was, ok := unread.(RoomChanged)
	if !ok || was.Room.Stream == nil {
		return true
	}
	is, _ := e.(RoomChanged)
	return was.Room.StreamID() == is.Room.StreamID() && is.Room.Recording
}
