package bridge

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"
)

// room is one running room. Its loop goroutine owns every field but requests, quit and idle.
type room struct {
	rules
	meeting
	id    RoomID
	log   *slog.Logger
	count *counters

	requests chan request  // bounded; senders block when it is full
	quit     chan struct{} // closed when the room has ended and is unregistered
	idle     atomic.Bool   // no participant is inside or waiting

	splitAt atomic.Pointer[time.Time] // see noteSplit; may be nil

	members     memberTable
	lock        roomLock
	agents      agentTable
	outages     outageTable
	docs        documents
	chat        chatLog
	gone        []Departed // shared with snapshots; existing elements are never modified
	deadlines   deadlines
	changes     pendingChanges
	commits     commitPace
	playerCount playerCount
	checkpoints *checkpointer // nil: the room has no checkpoints

	pubs       map[PublicationID]*publication
	pubOrder   []*publication // oldest first
	endedAudio []Publication  // oldest first; see findVoice

	indexed   *roomIndex // nil while the room's entry is marked as outdated
	indexedAt uint64     // version at the last update of that entry
	onlyRead  bool       // the current request is a lookup, which leaves that entry valid
	observer  Observer   // may be nil
	version   uint64     // incremented for each event
	slow      []*member  // their outboxes have overflowed

	creator  Creator // see Spec.chargedTo; never changes
	memory   *Quota  // see LocalConfig.Memory
	charged  int     // bytes of the creator's usage
	created  time.Time
	priorEnd time.Time // see Info.PreviousEnd
	speaker  ParticipantID

	announced Activities // as the members know them

	recorders        []*member
	recorderLeft     bool      // deadlines.recorders awaits a successor, not a claim
	recording        bool      // the room has recorders, or expects them after a failover
	remoteRecording  bool      // see Info.RemoteRecording
	subjects         Subjects  // see Info.Subjects
	resumes          time.Time // see Info.Resumes
	firstCreated     time.Time // see Info.FirstCreated
	awaitsResumption bool      // no recording service has joined since the restart
	stream           streamState

	followUp   func(context.Context) // slow work that the command's caller runs after the loop has responded; may be nil
	over       bool                  // ended by a command or a timer
	why        Reason                // why the room ended
	handedOver bool                  // the room continues on another node, so members receive no Ended
}

// member is the room's state for one participant.
type member struct {
	Participant
	out        *Outbox
	maxRole    Role        // highest role that the gate allows; NoRole: no limit
	extra      Permissions // permissions that the gate granted in addition to any role
	waiting    bool        // in the waiting room
	admitted   bool        // may Enter
	readmitted bool        // has joined under an earlier admission
	returned   bool        // its client has been in the room before; see Return
	sameRoom   bool        // see Return.SameRoom
	only       *Selection  // see JoinRequest.Only
	grant      Grant
	attendance Attendance
	answers    int       // changes of consent
	clearance  time.Time // the end of its StreamDelay
	omitted    Notice    // the names that reportOmitted has sent last
	lastSaid   MessageID
	since      time.Time // when the client's current connection joined
	expected   bool      // reserved, but not yet claimed by its node
	pubs       int
	parent     ParticipantID // zero unless this member is a companion
	score      int           // connection quality; -1: unknown
	kick       Kicked        // the event that it received when it was kicked
	moveFailed time.Time     // of an entry: when the failed move of a player was last reported

	// minTicket is the lowest valid CompanionTicket.Version. A claim resets it, because versions differ between copies of a room.
	minTicket uint64
	// mainVersion is JoinRequest.OfVersion. It orders the sessions of one participant in a breakout group.
	mainVersion uint64

	commit     *commit // of its latest command with IsSeriesCommand; may be nil
	congestion congestion
	private    privateChat
	pollStatus PollStatus // as last sent

	knowsOutage bool // its client has received NoticeSiteInterrupted, but not the end
}

// publication is a stream with its subscribers.
type publication struct {
	Publication
	owner       *member
	subscribers map[*member]string     // the layer that each subscriber wants; empty: none or unspecified
	wanted      string                 // the highest wanted layer, as last sent to the owner
	noticed     map[unplayableKey]bool // the Unplayable events that the owner has received
}

// request is one unit of work for the room loop: a member's command or a function.
type request struct {
	from *member
	cmd  Command
	call func(*room) error
	done chan response // capacity 1, so responding never blocks
}

// response is the result of a request. Slow follow-up work runs in the goroutine that waits for it.
type response struct {
	err      error
	followUp func(context.Context) // may be nil
}

// end makes the loop stop after the current request.
func (r *room) end(why Reason) {
	if !r.over {
		r.over, r.why = true, why
	}
}

// do sends a request to the loop and waits for the response. It returns Closed if the room has ended.
func (r *room) do(ctx context.Context, l request) error { return r.submit(ctx, l).finish(ctx) }

// submit is do without the follow-up work.
func (r *room) submit(ctx context.Context, l request) response {
	if err := ctx.Err(); err != nil {
		return response{err: errInterrupted(err)}
	}
	l.done = make(chan response, 1)
	select {
	case r.requests <- l:
	case <-r.quit:
		return response{err: errRoomOver()}
	case <-ctx.Done():
		return response{err: errInterrupted(ctx.Err())}
	}
	select {
	case r := <-l.done:
		return r
	case <-r.quit:
		select {
		case r := <-l.done: // the request was served just before the room ended
			return r
		default:
			return response{err: errRoomOver()}
		}
	case <-ctx.Done():
		return response{err: errInterrupted(ctx.Err())}
	}
}

// callRoom runs f in the room loop and returns its result. If ctx is done first, it returns the zero value and an
// error, and f may still run later.
func callRoom[T any](ctx context.Context, r *room, f func(*room) (T, error)) (T, error) {
	var said, nothing T
	err := r.do(ctx, request{call: func(r *room) (err error) {
		said, err = f(r)
		return err
	}})
	if err != nil {
		return nothing, err
	}
	return said, nil
}

// finish runs the follow-up work even if ctx is done, because the room has already applied the command.
func (r response) finish(ctx context.Context) error {
	if r.followUp != nil {
		r.followUp(context.WithoutCancel(ctx))
	}
	return r.err
}

func errRoomOver() error { return Errorf(Closed, "the room has ended").WithReason("refusal.ended") }

// errInterrupted returns the error for a caller whose context ended before the room responded.
func errInterrupted(cause error) error {
	return &Error{Code: Unavailable, Msg: "the room did not answer in time", Err: cause, Reason: new(NewNotice("refusal.noResponse"))}
}

// actorID returns the id for an event's By field. It is zero for a member that is hidden or in a breakout group.
func (m *member) actorID() ParticipantID {
	if m.Kind.Hidden() || !m.In.IsZero() {
		return ParticipantID{}
	}
	return m.ID
}

// actorIDFor is actorID for an event sent to t. It is zero if t is waiting or in a breakout group, because t
// does not know m then.
func (m *member) actorIDFor(t *member) ParticipantID {
	if t.waiting || !t.In.IsZero() {
		return ParticipantID{}
	}
	return m.actorID()
}

// checkPermission returns Forbidden if the member is waiting or lacks a permission.
func (m *member) checkPermission(want Permissions) error {
	if m.waiting {
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet").WithReason("refusal.waiting")
	}
	if !m.Can.Has(want) {
		return Errorf(Forbidden, "you are not allowed to do that").WithReason("refusal.forbidden")
	}
	return nil
}

// deadlines holds a room's timers. A zero time is inactive.
type deadlines struct {
	warn      time.Time // when to send the next Ending warning
	empty     time.Time // when the empty room ends
	away      map[*member]time.Time
	recorders time.Time // the end of the wait for a recorder after a failover
	absent    time.Time // when the meeting ends, because no participant is inside
	armed     time.Time // the time that the loop's timer is set to

	lapses lapseDeadlines
}

// info returns the public state of the room.
func (r *room) info() Info {
	i := r.spec.Info()
	i.ID, i.Locked, i.Members, i.Ends = r.id, r.lock.on, r.members.inside, r.ends
	i.Recording, i.Created, i.Speaker, i.PreviousEnd = r.recording, r.created, r.speaker, r.priorEnd
	i.Agents, i.CaptionsStopped = r.agents.announced, r.current.CaptionsStopped.Value
	i.Resumes, i.FirstCreated, i.Microphones = r.resumes, r.firstCreated, r.current.Microphones.Value
	i.ScreensLimited = r.current.ScreensLimited.Value
	i.Breakouts, i.RemoteRecording, i.RemoteBans = r.breakouts, r.remoteRecording, r.banned.hasRemote()
	i.Subjects, i.Stream = r.subjects, r.stream.shown
	i.ChatShared = r.current.ChatShared.Value
	i.OpenAddress = r.isAddressOpen()
	i.ChatSparesModerators = r.chatSparesModerators()
	return i
}

// isHiddenClient reports whether a member is a hidden client, as opposed to a service of this
// server or a companion. A service has a role limit and no user.
func (m *member) isHiddenClient() bool {
	return m.isUnseen() && !m.isCompanion() && (m.maxRole == NoRole || m.User != "")
}

// seesHidden reports whether a member is a moderating service of this server. No client sees
// hidden participants, whatever its role.
func (m *member) seesHidden() bool {
	return m.isUnseen() && !m.isHiddenClient() && m.Can.Has(Kicking)
}

// snapshot returns the room state that m may see.
func (r *room) snapshot(m *member) Snapshot {
	s := Snapshot{Version: r.version, Room: r.info(), Self: m.Participant, Waiting: m.waiting, Grant: m.grant, Present: r.members.listPresent(m)}
	s.CaptionsInChat = m.attendance.CaptionsInChat
	s.TurnedOff = cmp.Or(r.members.byID[m.parent], m).attendance.Stay.TurnedOff
	s.ChatCleared = r.decided.Cleared
	s.GroupsCleared = r.decided.GroupsCleared
	if m.waiting {
		s.Room.Speaker, s.Room.Breakouts = ParticipantID{}, nil
		s.SentBack = m.attendance.isSentBack()
		return s
	}
	if r.listMembers(&s, m); m.only != nil {
		return s
	}
	s.Chat, s.Gone = slices.Clone(r.chat.stored), slices.Clip(r.gone)
	s.Docs, s.Bans, s.Activities = r.docs.list(), r.listBans(m), r.announced
	return s
}

func errNoMember() error {
	return Errorf(NotFound, "the participant is no longer in the room").WithReason("refusal.noParticipant")
}
