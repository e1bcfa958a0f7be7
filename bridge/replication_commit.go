package bridge

import (
	"context"
	"time"
)

// This file decides when a room commits its changes: it replicates its settings and queues a checkpoint. Both have all
// attendances, so a large room lets the changes of a burst share one commit. Their events are never delayed, only the
// responses.

const (
	// smallRoom is the number of attendances up to which every change is committed immediately.
	smallRoom = 25
	// commitGap is the time between the commits of a burst, for each attendance. The sum is at most arrivalDelay.
	commitGap = time.Millisecond
)

// A commit is one replication and one write, for any number of requests.
type commit struct {
	unsent, unsaved bool // see pendingChanges

	started  chan struct{}   // closed when the following fields are set
	written  <-chan struct{} // see checkpointer.put; may be nil
	deadline time.Time       // the end of the wait for written
}

// wait returns when the commit is stored, the store is late, or the room has ended and written its last state.
func (c *commit) wait(quit <-chan struct{}) {
	select {
	case <-c.started:
	case <-quit:
		return
	}
	if c.written == nil {
		return
	}
	late := time.NewTimer(time.Until(c.deadline))
	defer late.Stop()
	select {
	case <-c.written:
	case <-late.C:
	case <-quit:
	}
}

// isPending reports whether wait would block. c may be nil.
func (c *commit) isPending() bool {
	if c == nil {
		return false
	}
	return !isClosed(c.started) || c.written != nil && !isClosed(c.written) && time.Now().Before(c.deadline)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// commitPace is a token bucket of two commits, so that a single change never waits.
type commitPace struct {
	next      *commit   // collects the delayed changes; may be nil
	due       time.Time // when next starts; zero without one
	refilled  time.Time // when the bucket is full again
	encoded   int       // the number of attendances in the latest commit
	decided   Stamp     // Decisions.Latest at the start of the latest commit
	ofService *commit   // member.commit of all hidden members, because each API request joins as a new one
	objection *commit   // of the latest objection to recording
}

// reserve returns the time of the next commit of a room with the given number of members; zero: immediately.
func (p *commitPace) reserve(members int, now time.Time) time.Time {
	size := max(members, p.encoded)
	if size <= smallRoom {
		return time.Time{}
	}
	gap := min(time.Duration(size)*commitGap, arrivalDelay)
	debt := min(max(p.refilled.Sub(now), 0), 2*gap)
	p.refilled = now.Add(debt + gap)
	if debt <= gap {
		return time.Time{}
	}
	return now.Add(debt - gap)
}

// hasUnsaved reports whether a delayed commit has changes for the store.
func (p *commitPace) hasUnsaved() bool { return p.next != nil && p.next.unsaved }

// commitChanges starts or schedules the commit of the current request's changes. It returns nil if there are none.
func (r *room) commitChanges() *commit {
	changes, pace := r.changes, &r.commits
	r.changes = pendingChanges{due: changes.due}
	if !changes.unsent && !changes.unsaved {
		return nil
	}
	if pace.next == nil {
		pace.next = &commit{started: make(chan struct{})}
		if changes.mayWait {
			pace.due = pace.reserve(len(r.members.order), time.Now())
		}
	}
	c := pace.next
	c.unsent = c.unsent || changes.unsent
	c.unsaved = c.unsaved || changes.unsaved
	if !changes.mayWait || changes.urgent || pace.due.IsZero() {
		r.startCommit()
	}
	return c
}

// startCommit starts commitPace.next. A room that has ended leaves a delayed write to closeCheckpoints.
func (r *room) startCommit() {
	c := r.commits.next
	if c.unsent {
		r.replicateSettings()
	}
	if r.over && !r.commits.due.IsZero() {
		return
	}
	if c.unsaved {
		c.written = r.saveCheckpoint()
	}
	c.deadline = time.Now().Add(archiveWait)
	close(c.started)
	r.commits.next, r.commits.due, r.commits.decided = nil, time.Time{}, r.decided.Latest
}

// expediteDecisions ends the delay of a commit that may restrict a departing member; see removesMember.
func (r *room) expediteDecisions(m *member) {
	d := &m.attendance.Decided
	latest := max(d.Role, d.Name, d.Microphone, d.Camera, d.ScreenAudio, d.ScreenVideo)
	if r.commits.next != nil && latest > r.commits.decided {
		r.changes.mark()
		r.changes.urgent = true
	}
}

// commitCommand is commitChanges for a command. It returns a function that waits for the commit, or nil.
func (r *room) commitCommand(cmd Command, m *member) func(context.Context) {
	if IsSeriesCommand(cmd) && r.commits.hasUnsaved() { // a repeated decision changes nothing, but the first may not be stored yet
		r.changes.unsaved = true
	}
	previous := r.commits.findPrevious(cmd, m)
	if previous != nil {
		r.changes.mayWait = (*previous).isPending() && !removesMember(cmd)
	} else {
		r.changes.mayWait = isOwnStep(cmd, m)
	}
	c := r.commitChanges()
	if !c.isPending() {
		return nil
	}
	if previous != nil {
		*previous = c
	}
	quit := r.quit
	return func(context.Context) { c.wait(quit) }
}

// findPrevious returns the place of the only commit behind which a decision may be delayed, or nil for other commands. Thus
// neither a single objection nor a moderator that awaits each response is slowed.
func (p *commitPace) findPrevious(cmd Command, m *member) **commit {
	switch answer, _ := cmd.(SetConsent); {
	case answer.Consent == ConsentNo:
		return &p.objection
	case !IsSeriesCommand(cmd):
		return nil
	case m.Kind.Hidden():
		return &p.ofService
	}
	return &m.commit
}

// removesMember reports whether a command must be replicated with its events. The next owner could not repeat it, because
// its target has left.
func removesMember(cmd Command) bool {
	_, kicks := cmd.(Kick)
	_, sendsBack := cmd.(SendToWaiting) // only the nodes of moderators know who waits
	admit, decides := cmd.(Admit)
	return kicks || sendsBack || decides && !admit.OK
}

// isOwnStep reports whether a command is one that all participants may send at the same time.
func isOwnStep(cmd Command, m *member) bool {
	switch cmd.(type) {
	case Enter, EndAdmission, SetConsent, ConfirmStreamNotice, Say, ReportDevices, ReportGroup, SyncGroup:
		return true
	}
	return m.Role < Moderator
}
