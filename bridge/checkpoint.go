package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"
)

// Checkpoints stores the rules and meetings of running rooms, so that they survive a restart or the loss
// of a node.
type Checkpoints interface {
	// Read returns a room's record, which is zero for an unknown room.
	Read(ctx context.Context, room RoomID) (RoomRecord, error)
	// Replace stores a record and returns its new epoch. It returns Moved unless the stored epoch is rec.Epoch. Closed
	// never decreases.
	Replace(ctx context.Context, room RoomID, rec RoomRecord, expires time.Time) (epoch int64, err error)
	// Changes returns at least the epochs that have changed since the call that returned cursor; none for the cursor 0.
	Changes(ctx context.Context, cursor int64) (epochs map[RoomID]int64, next int64, err error)
	// Load returns NotFound if the room has no checkpoint or it has expired or IsOver.
	Load(ctx context.Context, room RoomID) (Checkpoint, error)
	// Delete succeeds also if the room has no checkpoint.
	Delete(ctx context.Context, room RoomID) error
}

// RoomRecord is the stored state of a room name. An owner can replace only the record that it has last written or merged.
type RoomRecord struct {
	Epoch      int64       // grows with each write
	Closed     Stamp       // see Decisions.Closed
	Checkpoint *Checkpoint // may be nil
	// Retired is the last state of a copy that has ended because it was empty. It applies only to copies that were running
	// then. With nil, Replace leaves the stored one.
	Retired *Checkpoint
	// Keep is set for Replace by a room with Spec.Keep.
	Keep bool
	// Rewrites is set for Replace by the room that has written the record of Epoch.
	Rewrites bool
	// Lost is set for Replace by a room whose definition the store lacks, or has in an older version. It may be nil.
	Lost *Spec

	// Replace ignores these fields.
	Kept       *Checkpoint     // the Lasting part of a configured room's checkpoint, which other rooms of its name do not replace
	Bans       *Checkpoint     // a separately stored copy of the bans of a user's room; it may be their only record
	Foreign    bool            // another cluster has written Checkpoint, so it is not from a copy of this room
	Rekeyed    Stamp           // when the passwords of the stored room last changed
	Secrets    map[Role]Secret // those passwords
	Definition *Spec           // of the stored room of this name, with its Realm; may be nil
	DefinedAt  time.Time       // when that room was created

	unread bool // the store has not responded
}

// findKept returns the last checkpoint of the name's room with Spec.Keep, or nil.
func (rec RoomRecord) findKept() *Checkpoint {
	if c := rec.Checkpoint; c != nil && c.Spec.Keep {
		return c
	}
	return rec.Kept
}

// FindEnd returns the last event of a membership that a moderator's decision has ended, or nil.
func (rec RoomRecord) FindEnd(id ParticipantID, joined time.Time) Event {
	var d Decisions
	if rec.Checkpoint != nil {
		d = rec.Checkpoint.Decided
	}
	if max(rec.Closed, d.Ended).covers(joined) {
		return Ended{Reason: ByEnd}
	}
	for _, k := range d.Removals {
		if k.ID == id && k.At.covers(joined) {
			return Kicked{Banned: k.Banned, Debriefed: k.Debriefed}
		}
	}
	return nil
}

// Checkpoint is the rules and the meeting of a room at one time. It contains the room's secrets. The JSON names of its
// fields, and of their fields, are stored and must not change.
type Checkpoint struct {
	Spec        Spec         `json:"spec"`
	Saved       time.Time    `json:"saved"`
	Locked      bool         `json:"locked,omitempty"`
	Rejoining   []Visitor    `json:"rejoining,omitempty"` // participants that may bypass the lock
	Banned      []Ban        `json:"banned,omitempty"`
	Attendances []Attendance `json:"attendances,omitempty"`
	Breakouts   *Breakouts   `json:"breakouts,omitempty"` // nil unless groups are open
	Created     time.Time    `json:"created,omitzero"`
	Joined      time.Time    `json:"joined,omitzero"` // time of the meeting's first join
	Decided     Decisions    `json:"decided,omitzero"`
	Ends        *time.Time   `json:"ends,omitempty"`     // by the time limit or SetEnd; zero: none; nil: Spec.Ends
	Recorded    bool         `json:"recorded,omitempty"` // by a recording service
	ChatFrom    time.Time    `json:"chat_from,omitzero"` // older messages under MeetingChat are of other meetings; zero: all are

	Defined *Settings        `json:"defined,omitempty"` // of the definition; nil: the changes of moderators are unknown or over
	Docs    []storedDoc      `json:"documents,omitempty"`
	Meeting MeetingDecisions `json:"meeting,omitzero"`
	Over    bool             `json:"over,omitempty"` // see IsOver
	Ballots []Ballot         `json:"ballots,omitempty"`
	Vacancy Vacancy          `json:"vacancy,omitzero"`

	Unread map[ParticipantID]ChatPosition `json:"unread,omitempty"` // see unreadChat

	// Writer identifies the instance of the room whose state this is, because a write that has timed out may still be
	// committed. It is zero in a combination of two instances, and a stored checkpoint may lack it.
	Writer uint64 `json:"writer,omitempty"`

	Subjects Subjects `json:"subjects,omitempty"` // with Recorded
	Stream   *Stream  `json:"stream,omitempty"`   // with Recorded; may be nil

	FirstCreated time.Time `json:"first_created,omitzero"` // with Recorded; see Info.FirstCreated
}

// KeptCheckpointLife is how long the bans and other rules of a configured or stored room outlast its last run.
const KeptCheckpointLife = 400 * 24 * time.Hour

const (
	checkpointLife    = time.Hour // after a longer outage, the meeting is over
	checkpointRefresh = 10 * time.Minute
	// restartLife is the age of a checkpoint up to which its recording and chat continue.
	restartLife = checkpointRefresh + 5*time.Minute
)

// restricts reports whether the checkpoint has any state that the room would lack if it were opened without it.
func (c Checkpoint) restricts() bool {
	hasRules := c.Locked || len(c.Banned) > 0 || c.overridesDefinition()
	return hasRules || c.hasDecisions() || c.hasMeeting()
}

func (c Checkpoint) hasMeeting() bool {
	hasContent := c.Recorded || !c.ChatFrom.IsZero() || len(c.Docs) > 0
	isModerated := c.Breakouts != nil || c.Ends != nil || c.Meeting != MeetingDecisions{}
	return hasContent || isModerated || slices.ContainsFunc(c.Attendances, c.needsAttendance)
}

func (c Checkpoint) needsAttendance(a Attendance) bool {
	mayShowCleared := c.Decided.Cleared != 0 && !a.Stay.From.isZero()
	lacksChat := a.Stay.lacks(c.Unread[a.Visitor.ID])
	hasStay := a.Stay.Hand != 0 || a.Stay.Moved || a.Stay.TurnedOff != 0 || mayShowCleared
	return c.Spec.WaitingRoom || a.Grant != "" || !a.isPlain() || a.hasDecisions() || hasStay || lacksChat
}

func (c Checkpoint) hasDecisions() bool {
	d := c.Decided                     // another copy of the room may lack these
	if c.Spec.Keep && d.Cleared != 0 { // the deletion of the stored messages may have failed
		return true
	}
	return max(d.Ended, d.Locked, d.Unlocked, d.Unbanned, d.Secrets, d.Settings[keyWaitingRoom]) != 0 || len(d.Removals)+len(d.Lifted) > 0 || c.Spec.needsCheckpoint()
}

// needsCheckpoint is false for a room with Keep, which is opened from its definition, and for a breakout group.
func (s Spec) needsCheckpoint() bool {
	needsCredential := len(s.Secrets) > 0 || s.Invited || s.Users
	limitsRole := s.Default == Listener || s.Default == Speaker
	return !s.Keep && s.Parent == "" && (needsCredential || s.WaitingRoom || limitsRole)
}

// RetiredExpiry returns when the checkpoint expires as RoomRecord.Retired, which has the names of the last participants.
func (c Checkpoint) RetiredExpiry() time.Time { return c.Saved.Add(checkpointLife) }

func (c Checkpoint) expiry(now time.Time) time.Time {
	if c.Spec.Keep || c.LastingBans() != nil {
		return now.Add(KeptCheckpointLife)
	}
	if v := c.Vacancy; !v.Lost && !v.RoomEnds.IsZero() && v.RoomEnds.Before(now.Add(checkpointLife)) {
		return v.RoomEnds
	}
	if ends := c.Spec.Ends; !ends.IsZero() && ends.Before(now.Add(checkpointLife)) {
		return ends
	}
	return now.Add(checkpointLife)
}

// checkpoint returns the room's current checkpoint. It runs in the loop.
func (r *room) checkpoint() Checkpoint {
	c := r.encode()
	if r.checkpoints != nil {
		c.Writer = r.checkpoints.id
	}
	c.Ends, c.Docs = r.meetingEnd(), r.listStoredDocs()
	if unread := r.chat.unread.byReader; len(unread) > 0 {
		c.Unread = maps.Clone(unread)
	}
	c.Recorded = !r.deadlines.recorders.IsZero() || slices.ContainsFunc(r.recorders, (*member).isRecordingService)
	if c.Recorded {
		c.Subjects, c.Stream, c.FirstCreated = r.subjects, r.stream.shown, r.firstCreated
	}
	if r.chat.archive.isTemporary() && len(r.chat.stored) > 0 {
		c.ChatFrom = cmp.Or(r.chat.from, r.created)
	}
	if r.breakouts.IsOpen() {
		c.Breakouts = r.breakouts
	}
	if !r.lock.on {
		c.Rejoining = nil
		return c
	}
	for _, m := range r.members.order {
		if m.keepsPlace() {
			c.Rejoining = append(c.Rejoining, visitorOf(m.Participant))
		}
	}
	return c
}

// belongsTo reports false if the checkpoint's name now belongs to a different room.
func (c Checkpoint) belongsTo(s Spec) bool {
	return c.Spec.Keep == s.Keep && (c.Spec.realm() == OperatorRealm) == (s.realm() == OperatorRealm)
}

// current returns the checkpoint without the state of a meeting that is over by now.
func (c Checkpoint) current() Checkpoint {
	if time.Since(c.Saved) <= checkpointLife && !c.Vacancy.hasEndedRoom() {
		return c
	}
	return c.Lasting()
}

// currentAfter is current for a room whose meeting has ended at the given time, which the store may have missed.
func (c Checkpoint) currentAfter(replaced Stamp) Checkpoint {
	if replaced == 0 || stampOf(c.Saved) >= replaced {
		return c.current()
	}
	lasting := c.Lasting()
	lasting.Decided = c.Decided
	return lasting
}

// Lasting returns the part of a checkpoint that outlasts a meeting. A room without Spec.Keep leaves only bans.
func (c Checkpoint) Lasting() Checkpoint {
	lasting := Checkpoint{Spec: c.Spec, Saved: c.Saved, Created: c.Created, Banned: banList(c.Banned).lasting(c.Spec)}
	if d := c.Decided; c.Spec.Keep {
		lasting.Decided, lasting.Defined, lasting.Locked = d, c.Defined, c.Locked && len(c.Rejoining) == 0
	} else {
		lasting.Decided, lasting.Over = Decisions{Latest: d.Latest, Closed: d.Closed, Unbanned: d.Unbanned, Lifted: d.Lifted}, true
	}
	return lasting
}

// IsOver reports whether the room has ended, so that its checkpoint is stored only for its bans.
func (c Checkpoint) IsOver() bool {
	return c.Over || c.Vacancy.hasEndedRoom() || !c.Spec.Keep && len(c.Banned) > 0 && time.Since(c.Saved) > checkpointLife
}

// LastingBans returns the Lasting part of the checkpoint of a user's stored room, if that has bans. It accepts and may return nil.
func (c *Checkpoint) LastingBans() *Checkpoint {
	if c == nil || !c.Spec.Stored || c.Spec.Keep {
		return nil
	}
	if lasting := c.Lasting(); len(lasting.Banned) > 0 {
		return &lasting
	}
	return nil
}

// restoreRecord initializes a new room from the store. The caller has chosen the Spec.
func (r *room) restoreRecord(rec RoomRecord) {
	cp, c := r.checkpoints, rec.Checkpoint
	if cp == nil {
		return
	}
	cp.epoch.Store(rec.Epoch)
	if cp.loaded, cp.stored = true, c != nil; c != nil && c.belongsTo(r.spec) {
		last := *c
		if r.spec.Stored && !c.Saved.After(rec.DefinedAt) && c.Created.Before(rec.DefinedAt) { // of an earlier room of this name
			last.Defined = nil
		}
		r.restore(last)
	} else if kept := rec.findKept(); kept != nil && (r.spec.Keep || r.spec.Inherits) {
		lasting := kept.Lasting()
		lasting.Defined = nil
		r.restore(lasting)
	}
	r.mergeLastingBans(rec)
	if rec.Retired != nil {
		r.created = Stamp(rec.Retired.Saved.UnixNano()).after(r.created)
	}
	r.decided.Closed.advance(rec.Closed)
	r.created = r.decided.Closed.after(r.created)
	if rec.unread {
		cp.unreconciled = &openedCopy{spec: r.spec, partial: true}
	}
	mayBeDeleted := r.spec.Stored && r.spec.Keep // a deletion since the read has found no room to close
	if mayBeDeleted || rec.unread {
		cp.stale.Store(true)
		cp.wakeWriter()
	}
}

func (r *room) mergeLastingBans(rec RoomRecord) {
	if rec.Bans != nil && rec.defines(r.spec) {
		merged, _ := mergeRules(r.rules, *rec.Bans)
		r.applyRules(merged)
	}
}

// restore applies the checkpoint of a room's previous instance.
func (r *room) restore(c Checkpoint) {
	c = c.current()
	if !r.restoreTimeLimit(c) {
		c = c.Lasting()
	}
	c.Attendances = c.resumedAttendances()
	r.decode(c)
	r.restoreSettings(c)
	r.mergeStoredDocs(c.Docs)
	r.chat.from = c.findChat(r.spec)
	r.chat.unread.byReader = maps.Clone(c.Unread)
	if c.Recorded && time.Since(c.Saved) <= restartLife {
		r.resumes, r.subjects, r.stream.shown = c.Created, c.Subjects, c.Stream
		r.firstCreated, r.awaitsResumption = cmp.Or(c.FirstCreated, c.Created), true
		r.expectRecorders(time.Now())
		r.changes.mark()
	} else {
		r.resetConsent()
	}
}

// hasCheckpoints excludes the dialects' own rooms. A user's room can also have a "*" in its name.
func (l *Local) hasCheckpoints(s Spec) bool {
	return l.cfg.Checkpoints != nil && (!s.ID.Internal() || !s.Unlisted || s.Parent != "")
}

// loadRecord reads a room's record. While the store is unavailable, rooms do not open: they would admit banned participants.
// A breakout group does, because its main room has the bans.
func (l *Local) loadRecord(ctx context.Context, s Spec) (RoomRecord, error) {
	if !l.hasCheckpoints(s) {
		return RoomRecord{}, nil
	}
	if s.Parent == "" {
		return l.cfg.Checkpoints.Read(ctx, s.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, archiveWait)
	defer cancel()
	if rec, err := l.cfg.Checkpoints.Read(ctx, s.ID); err == nil {
		return rec, nil
	}
	return RoomRecord{unread: true}, nil
}
