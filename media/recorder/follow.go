package recorder

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/frames"
	"dragoman/media/live"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/timeline"
	"dragoman/media/scene"
)

const (
	// emptyGrace is how long a meeting outlasts its last participant, as in bridge.FindMeetingEnd.
	emptyGrace = 20 * time.Second
	// firstJoinTimeout is how long a recording of an empty room waits for a participant.
	firstJoinTimeout = 10 * time.Minute
	// trackInterval is how often a recording asks whether the tracks that it may not capture yet still exist.
	trackInterval = 2 * time.Second
)

// attendance is the set of participants that keep a meeting going.
type attendance map[bridge.ParticipantID]struct{}

func (a attendance) add(p bridge.Participant) {
	if !p.Dependent {
		a[p.ID] = struct{}{}
	}
}

// graceAfter returns how long a meeting continues after its last participant has left for a reason.
func graceAfter(why bridge.Reason) time.Duration {
	if why == bridge.ByEnd || why == bridge.ByTimeLimit {
		return 0
	}
	return emptyGrace
}

// follower passes a room's publications to a capture, a live picture, or both. Its session reports only those that may be
// recorded or streamed, and none before the room has announced that; see bridge.Info.MayRecord.
type follower struct {
	*job
	req     recording.Request
	session *bridge.Session
	owners  []bridge.ParticipantID // see findSubject
	notes   *timeline.Follower

	capture     *capture.Capture // nil while the recording is suspended
	captureDone <-chan struct{}
	suspensions int
	suspendedAt time.Time

	picture                                    *live.Picture // nil while no output needs it
	pictureDone, layersChanged, outputsChanged <-chan struct{}

	subscriptions frames.Subscriptions
	ending        ending // see awaitDisk

	room      bridge.Info
	members   map[bridge.ParticipantID]bridge.Participant
	people    attendance
	empty     *time.Timer
	pubs      map[bridge.PublicationID]bridge.Publication // those in the capture
	encrypted map[bridge.PublicationID]capture.Source     // see watchEncrypted
	forecast  scene.Forecast
	fitsTiles bool // see needsOnlyTiles
	isPaused  bool
	hadTrack  bool
	first     [2]bridge.Publication // by bridge.Track: the first state of each requested track
	failure   error
}

// follow captures until the recording ends, and returns the reason.
func follow(j *job, session *bridge.Session, e recording.Entry) ending {
	f := &follower{
		job: j, req: e.Request, session: session, owners: e.Owners, room: session.At.Room, isPaused: e.Paused,
		empty:   time.NewTimer(max(emptyGrace, firstJoinTimeout-time.Since(e.Started))),
		members: map[bridge.ParticipantID]bridge.Participant{}, people: attendance{},
		pubs: map[bridge.PublicationID]bridge.Publication{},
	}
	defer f.empty.Stop()
	if !f.room.Resumes.IsZero() {
		f.empty.Reset(restartWait)
	}
	f.fitsTiles = j.service.needsOnlyTiles(e.Request)
	if j.hasFile {
		f.notes = j.service.cfg.Timelines.Follow(e, session.At)
		defer f.notes.Close()
	}
	for _, p := range session.At.Participants {
		f.apply(bridge.Joined{P: p})
	}
	for _, p := range session.At.Elsewhere {
		f.apply(bridge.Elsewhere{P: p})
	}
	for _, pub := range session.At.Publications {
		f.setPublication(pub)
	}
	why := f.open()
	if why.outcome == "" {
		why = f.loop(e.Started.Add(j.service.cfg.MaxDuration))
	}
	_ = f.closePicture() // the outputs end anyway
	err := f.closePart()
	if err != nil && !isOutOfSpace(err) {
		return j.writeFailed(err)
	}
	if j.intact = err == nil && j.epoch == 0 && f.suspensions == 0; f.suspensions > 0 && why.outcome != recording.Failed {
		why.reason = joinReasons(why.reason, recording.ReasonDiskWasFull)
	}
	return why
}

// open starts the capture and the picture, as far as the request needs them.
func (f *follower) open() (why ending) {
	if f.hasFile {
		why = f.suspend(f.openPart())
	}
	if f.stream != nil && why.outcome == "" {
		f.outputsChanged = f.stream.changed
		why = f.syncStream()
	}
	return why
}

func (j *job) writeFailed(err error) ending {
	j.service.log.Warn("writing a recording failed", "recording", j.id, "err", err)
	return ending{outcome: recording.Failed, reason: recording.ReasonWrite + ": " + rootCause(err).Error()}
}

var (
	stopped     = ending{outcome: recording.Complete}
	shutDown    = ending{recording.Complete, recording.ReasonShutDown, true}
	subjectLeft = ending{outcome: recording.Complete, reason: recording.ReasonSubjectLeft}
)

func (f *follower) loop(end time.Time) (why ending) {
	limit := time.NewTimer(time.Until(end))
	defer limit.Stop()
	check, disk := time.NewTicker(trackInterval), time.NewTicker(diskInterval)
	defer check.Stop()
	defer disk.Stop()
	ctx, cancel := context.WithCancel(f.ctx)
	defer f.subscriptions.Wait()
	defer cancel()
	for why.outcome == "" {
		if why = f.drain(); why.outcome == "" {
			f.requestLayers(ctx)
			why = f.await(limit.C, check.C, disk.C)
		}
	}
	return why
}

// await waits for the next change or timer, and handles it.
func (f *follower) await(limit, check, disk <-chan time.Time) (why ending) {
	select {
	case <-f.session.Ready():
	case <-f.layersChanged:
	case <-f.subscriptions.Sent():
	case f.isPaused = <-f.pause:
		f.notes.SetPaused(f.isPaused)
		f.updateSources()
		f.paused <- struct{}{}
	case why = <-f.stop:
	case <-f.outputsChanged:
		why = f.syncStream()
	case <-f.pictureDone:
		why = f.failPicture(cmp.Or(f.closePicture(), errPictureEnded))
	case <-disk:
		why = f.checkDisk()
	case <-check:
		if f.areHiddenTracksGone() {
			why = subjectLeft
		}
	case <-f.empty.C:
		why = ending{recording.Complete, recording.ReasonEnded, true}
	case <-limit:
		why = ending{outcome: recording.LimitReached, reason: recording.ReasonDuration}
	case <-f.captureDone:
		why = f.suspend(f.closePart())
	case <-f.ctx.Done():
		why = shutDown
	}
	return why
}

// updateSources passes the pause and all publications to the consumers.
func (f *follower) updateSources() {
	for _, c := range f.listConsumers() {
		c.SetPaused(f.isPaused)
	}
	for _, pub := range f.pubs {
		f.setPublication(pub)
	}
}

// drain applies the session's events. The result has an outcome if the recording has ended.
func (f *follower) drain() ending {
	if f.ending.outcome != "" {
		return f.ending
	}
	events, err := f.session.Drain(f.ctx)
	for _, e := range events {
		if ended, ok := e.(bridge.Ended); ok {
			if ended.Reason == bridge.ByShutdown {
				return shutDown
			}
			return ending{recording.Complete, recording.ReasonEnded, true}
		}
		if _, kicked := e.(bridge.Kicked); kicked { // a moderator has stopped the recording while this node was unreachable
			return stopped
		}
		f.apply(e)
		f.notes.Observe(e)
	}
	switch {
	case f.ctx.Err() != nil:
		return shutDown
	case cmp.Or(err, f.failure) != nil:
		return ending{recording.Failed, recording.ReasonCapture + ": " + bridge.MessageOf(cmp.Or(err, f.failure)), true}
	case !f.isAnnounced():
		return ending{recording.Failed, recording.ReasonUnannounced, true}
	case f.hasSubjectEnded():
		return subjectLeft
	}
	f.watchEncrypted()
	return ending{}
}

// isAnnounced asks the room in case of doubt, because the event that reports this recording may still be on its way.
func (f *follower) isAnnounced() bool {
	if isAnnouncedIn(f.room, f.req) {
		return true
	}
	ctx, cancel := context.WithTimeout(f.ctx, roomTimeout)
	defer cancel()
	info, err := f.service.cfg.Rooms.Lookup(ctx, f.req.Room)
	return err == nil && isAnnouncedIn(info, f.req)
}

func (f *follower) hasSubjectEnded() bool {
	present := func(id bridge.ParticipantID) bool {
		_, ok := f.members[id]
		return ok
	}
	return len(f.owners) > 0 && !slices.ContainsFunc(f.owners, present) || f.req.Scope == recording.Tracks && f.hadTrack && len(f.pubs) == 0
}

// areHiddenTracksGone asks the room, because the session does not report the end of a track that lacks consent.
func (f *follower) areHiddenTracksGone() bool {
	if f.req.Scope != recording.Tracks || f.hadTrack {
		return false
	}
	ctx, cancel := context.WithTimeout(f.ctx, roomTimeout)
	defer cancel()
	at, err := bridge.ReadRoom(ctx, f.service.cfg.Rooms, f.req.Room, Dialect)
	return err == nil && !slices.ContainsFunc(at.Publications, func(p bridge.Publication) bool { return p.ID == f.req.Audio || p.ID == f.req.Video })
}

func (f *follower) apply(event bridge.Event) {
	switch e := event.(type) {
	case bridge.Recording:
		f.room.Recording = e.On
	case bridge.RoomChanged:
		f.room.Stream = e.Room.Stream
	case bridge.Joined:
		f.members[e.P.ID] = e.P
		f.noteAttendance(e.P, true, 0)
	case bridge.Elsewhere: // the meeting continues in breakout rooms
		f.noteAttendance(e.P, !e.Gone, emptyGrace)
	case bridge.Changed:
		f.rename(e.P)
	case bridge.Left:
		delete(f.members, e.P.ID)
		f.noteAttendance(e.P, false, graceAfter(e.Reason))
	case bridge.Published:
		f.setPublication(e.Pub)
	case bridge.PublicationChanged:
		f.setPublication(e.Pub)
	case bridge.Unpublished:
		f.removePublication(e.Pub.ID)
	case bridge.Talking:
		if e.On && !f.isPaused {
			f.setSpeaker(e.ID)
		}
	}
}

func (f *follower) setSpeaker(id bridge.ParticipantID) {
	for _, c := range f.listConsumers() {
		c.SetSpeaker(id)
	}
	if f.capture != nil {
		f.capture.ExpectAudio(id)
		f.forecast.NoteSpeaker(id)
	}
}

// noteAttendance ends the recording after grace if the last participant has left.
func (f *follower) noteAttendance(p bridge.Participant, present bool, grace time.Duration) {
	switch {
	case p.Dependent:
	case present:
		f.people.add(p)
		f.empty.Stop()
	default:
		if delete(f.people, p.ID); len(f.people) == 0 {
			f.empty.Reset(grace)
		}
	}
}

func (f *follower) rename(p bridge.Participant) {
	if old, inside := f.members[p.ID]; !inside || old.Name == p.Name {
		return
	}
	f.members[p.ID] = p
	for _, pub := range f.pubs {
		if pub.Owner == p.ID {
			f.setPublication(pub)
		}
	}
}

// trackState returns the state in which a track is captured: Absent unless the request includes it.
func (f *follower) trackState(pub bridge.Publication, track bridge.Track) bridge.TrackState {
	r := f.req
	named, excluded := r.Audio, r.VideoOnly
	if track == bridge.Video {
		named, excluded = r.Video, r.AudioOnly
	}
	switch {
	case excluded, r.Scope == recording.Tracks && (pub.ID != named || !f.pinTrack(pub, track)):
		return bridge.Absent
	case r.Scope == recording.Participant && (pub.Owner != r.Participant || pub.Source != r.Source):
		return bridge.Absent
	case f.isPaused && pub.State(track) != bridge.Absent:
		return bridge.ForceMuted
	case pub.State(track) == bridge.Muted && f.members[pub.Owner].Kind == bridge.Phone:
		return bridge.ForceMuted // a muted telephone keeps sending, and its packets may arrive after the unmute
	}
	return pub.State(track)
}

// pinTrack reports whether a publication still has the track that it had at the first call.
func (f *follower) pinTrack(pub bridge.Publication, track bridge.Track) bool {
	if f.first[track].State(track) == bridge.Absent {
		f.first[track] = pub
	}
	return f.first[track].Serial(track) == pub.Serial(track)
}

func (f *follower) describeSource(pub bridge.Publication) capture.Source {
	owner := f.members[pub.Owner]
	return capture.Source{
		Publication: pub.ID, Participant: pub.Owner, Name: owner.Name, User: owner.User, Kind: pub.Source,
		Audio: f.trackState(pub, bridge.Audio), Video: f.trackState(pub, bridge.Video),
		Intermittent: owner.Kind == bridge.Phone || owner.Dependent, // an agent sends only while it speaks
	}
}

func (f *follower) setPublication(pub bridge.Publication) {
	src := f.describeSource(pub)
	if src.Audio == bridge.Absent && src.Video == bridge.Absent {
		f.removePublication(pub.ID)
		return
	}
	f.pubs[pub.ID], f.hadTrack = pub, true
	for _, c := range f.listConsumers() {
		f.setSource(c, src)
	}
}

func (f *follower) setSource(c consumer, src capture.Source) {
	if err := c.Set(src); bridge.CodeOf(err) != bridge.Closed { // the consumer's Done reports that
		f.failure = errors.Join(f.failure, err)
	}
}

func (f *follower) removePublication(id bridge.PublicationID) {
	delete(f.pubs, id)
	for _, c := range f.listConsumers() {
		c.Remove(id)
	}
}
