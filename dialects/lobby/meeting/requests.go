package meeting

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
	"dragoman/dialects/internal/moderate"
)

// commands holds the requests that are one command each. The room checks the permissions.
var commands = map[string]func(q request) bridge.Command{
	"say": func(q request) bridge.Command {
		return bridge.Say{ID: bridge.NewMessageID(), To: q.Target, ToPerson: q.ToPerson, Text: q.Text}
	},
	"hand":           func(q request) bridge.Command { return bridge.RaiseHand{Up: q.On} },
	"consent":        consentCommand,
	"admit":          func(q request) bridge.Command { return bridge.Admit{Target: q.Target, OK: true} },
	"messageWaiting": func(q request) bridge.Command { return bridge.MessageWaiting{Text: q.Text} },
	"kick":           func(q request) bridge.Command { return bridge.Kick{Target: q.Target, Follow: true} },
	"ban":            func(q request) bridge.Command { return bridge.Kick{Target: q.Target, Ban: true, Follow: true} },
	"promote":        func(q request) bridge.Command { return bridge.SetRole{Target: q.Target, Role: bridge.Moderator} },
	"demote":         func(q request) bridge.Command { return bridge.SetRole{Target: q.Target, Role: bridge.Speaker} },
	"stopStream":     func(q request) bridge.Command { return bridge.Unpublish{ID: q.Stream} },
	"lowerHand":      func(q request) bridge.Command { return bridge.LowerHands{Targets: []bridge.ParticipantID{q.Target}} },
	"lowerHands":     func(request) bridge.Command { return bridge.LowerHands{} },
	"lock":           func(q request) bridge.Command { return bridge.Lock{On: q.On} },
	"waitingRoom":    func(q request) bridge.Command { return bridge.SetWaitingRoom{On: q.On} },
	"noMicrophones":  microphonesCommand,
	"limitScreens":   func(q request) bridge.Command { return bridge.LimitScreens{On: q.On} },
	"allowScreen":    presenterCommand,
	"stopCamera":     func(q request) bridge.Command { return bridge.StopCamera{Target: q.Target} },
	"noChat":         func(q request) bridge.Command { return bridge.AllowChat{On: !q.On, SpareModerators: true} },
	"startPoll":      startPollCommand,
	"vote":           func(q request) bridge.Command { return bridge.Vote{Poll: q.Activity, Choices: q.Chosen} },
	"stopPoll":       func(q request) bridge.Command { return bridge.StopPoll{Poll: q.Activity} },
	"startTimer":     startTimerCommand,
	"stopTimer":      func(q request) bridge.Command { return bridge.StopTimer{Timer: q.Activity} },
	"ready":          func(q request) bridge.Command { return bridge.SetReady{Timer: q.Activity, Ready: q.On} },
	"clearChat":      func(request) bridge.Command { return bridge.ClearChat{} },
	"shareChat":      func(q request) bridge.Command { return bridge.ShareChat{On: q.On} },
	"stopAgents":     func(request) bridge.Command { return bridge.StopAgents{} },
	"openBreakouts":  breakoutsCommand,
	"assign":         assignCommand,
	"broadcast":      func(q request) bridge.Command { return bridge.MessageBreakouts{Text: q.Text} },
	"closeBreakouts": func(request) bridge.Command { return bridge.CloseBreakouts{} },
	"end":            func(request) bridge.Command { return bridge.CloseRoom{Reason: bridge.ByEnd} },
}

// handlers holds the other requests of a participant.
var handlers = map[string]func(*membership, context.Context, request) error{
	"publish":       (*membership).publish,
	"tracks":        (*membership).setTracks,
	"unpublish":     (*membership).unpublish,
	"candidate":     (*membership).addCandidate,
	"answer":        (*membership).acceptAnswer,
	"watch":         (*membership).watch,
	"resetDownlink": func(ms *membership, _ context.Context, _ request) error { ms.resetDownlink(); return nil },
	"mute":          (*membership).mute,
	"allowSpeaking": (*membership).allowSpeaking,
	"endSpeaking":   (*membership).endSpeaking,
	"rename":        (*membership).rename,
	"renameGuest":   (*membership).renameGuest,
	"bans":          (*membership).sendBans,
	"previewBan":    (*membership).previewBan,
	"liftBan":       (*membership).liftBan,
	"liftBans":      (*membership).liftBans,
	"visit":         (*membership).visit,
	"startCaptions": (*membership).startCaptions,
	"record":        (*membership).record,
	"liveLink":      (*membership).sendWatchLink,
	"revokeLive":    (*membership).revokeWatchLink,
	"goLive":        (*membership).goLive,
	"liveLayout":    (*membership).setLiveLayout,
	"stopWatchPage": (*membership).stopWatchPage,
	"stopLive":      (*membership).stopLive,
	"waits":         (*membership).setWaiting,
	"dialIn":        (*membership).sendDialIn,
}

// Requests returns the types of all requests.
func Requests() []string {
	return slices.AppendSeq(slices.AppendSeq([]string{"join", "ping", "leave"}, maps.Keys(commands)), maps.Keys(handlers))
}

func (ms *membership) handle(ctx context.Context, q request) error {
	switch {
	case q.Type == "ping" && ms.waiting:
		return nil
	case q.Type == "ping": // TURN credentials expire
		return ms.send("reply", fields{"id": q.ID, "ice": ms.iceServers(), "recordedElsewhere": q.Recordings && ms.isRecordedElsewhere(ctx)})
	case q.Type == "leave": // a page that reloads only closes its WebSocket
		ms.session.EndAdmission(ctx, bridge.EndAdmission{})
		return &dialects.Hangup{Code: websocket.CloseNormalClosure}
	case ms.waiting:
		return bridge.Errorf(bridge.Forbidden, "you are in the waiting room").WithReason("refusal.waiting")
	case commands[q.Type] != nil:
		return ms.session.Do(ctx, commands[q.Type](q))
	case handlers[q.Type] != nil:
		return handlers[q.Type](ms, ctx, q)
	}
	return bridge.Errorf(bridge.NotSupported, "the request is not supported: reload the page").WithReason("refusal.reload")
}

func consentCommand(q request) bridge.Command {
	if q.On {
		return bridge.SetConsent{Consent: bridge.ConsentYes}
	}
	return bridge.SetConsent{Consent: bridge.ConsentNo}
}

func presenterCommand(q request) bridge.Command {
	if q.On {
		return bridge.Permit{Target: q.Target, Add: bridge.PublishScreen}
	}
	return bridge.Permit{Target: q.Target, Remove: bridge.PublishScreen}
}

func breakoutsCommand(q request) bridge.Command {
	groups := convert(q.Groups, func(g groupPlan) bridge.GroupPlan {
		return bridge.GroupPlan{Group: bridge.Group{Name: g.Name}, Members: g.Members}
	})
	return bridge.OpenBreakouts{Duration: time.Duration(q.Seconds) * time.Second, Groups: groups, Follow: true}
}

func assignCommand(q request) bridge.Command {
	return bridge.AssignGroup{Target: q.Target, Group: q.Group, Follow: true}
}

// mute turns a participant's microphone off. The participant may turn it on again.
func (ms *membership) mute(ctx context.Context, q request) error {
	if m := ms.members.Get(q.Target); m != nil {
		return moderate.Mute(ctx, ms.session, q.Target, m.shows)
	}
	if err := ms.session.Do(ctx, bridge.Mute{Targets: []bridge.ParticipantID{q.Target}, Track: bridge.Audio, Enforce: true, Follow: true}); err != nil {
		return err
	}
	return ms.muteElsewhere(ctx, q.Target)
}

// muteElsewhere mutes a microphone in the room of the meeting that has its stream. It acts as the server, so the main room
// must have accepted the moderator's Mute.
func (ms *membership) muteElsewhere(ctx context.Context, id bridge.ParticipantID) error {
	host, room := ms.handler.conn.Env.Host, ms.session.MainRoom()
	at, err := bridge.ReadRoom(ctx, host, room, bridge.AccessService)
	if err != nil {
		return err
	}
	all := slices.Concat(at.Participants, at.Elsewhere)
	i := slices.IndexFunc(all, func(p bridge.Participant) bool { return p.ID == id })
	if i < 0 {
		return nil // it is waiting or has left, so it has no stream
	}
	if group, ok := at.Room.Breakouts.Find(all[i].In); ok {
		room = group.Room
	}
	return bridge.AsService(ctx, host, room, Name, func(s *bridge.Session) error { return moderate.MuteOnce(ctx, s, id, all[i].Shows) })
}

// allowSpeaking makes a listener a speaker, exempts it from disabled microphones, and lifts a forced mute.
func (ms *membership) allowSpeaking(ctx context.Context, q request) error {
	var grant bridge.Command = bridge.Permit{Target: q.Target, Add: bridge.PublishAudio}
	if ms.members.Value(q.Target).role == bridge.Listener {
		grant = bridge.SetRole{Target: q.Target, Role: bridge.Speaker}
	}
	if err := ms.session.Do(ctx, grant); err != nil {
		return err
	}
	if ms.room.Microphones != nil {
		if err := ms.setExempt(ctx, q.Target, true); err != nil {
			return err
		}
	}
	return ms.session.Do(ctx, bridge.Mute{Targets: []bridge.ParticipantID{q.Target}, Track: bridge.Audio, Off: true})
}

func (ms *membership) rename(ctx context.Context, q request) error {
	if ms.nameFixed {
		return bridge.Errorf(bridge.Forbidden, "only guests and callers can be renamed").WithReason("refusal.renameAccount")
	}
	ms.chosenName = bridge.SingleLine(q.Name)
	return ms.session.Do(ctx, bridge.Rename{Name: q.Name})
}

// renameGuest changes the name of another participant, unless an account provides it.
func (ms *membership) renameGuest(ctx context.Context, q request) error {
	switch guest, err := ms.isGuestInMeeting(ctx, q.Target); {
	case err != nil:
		return err
	case !guest:
		return bridge.Errorf(bridge.Forbidden, "only guests and callers can be renamed").WithReason("refusal.renameAccount")
	case strings.TrimSpace(q.Name) == "":
		return bridge.Errorf(bridge.BadRequest, "the name is empty").WithReason("refusal.nameLength")
	}
	return ms.session.Do(ctx, bridge.Amend{Target: q.Target, Name: q.Name})
}

// isGuestInMeeting applies isGuest to another participant, whom a moderator may also name in another room.
func (ms *membership) isGuestInMeeting(ctx context.Context, id bridge.ParticipantID) (bool, error) {
	if m := ms.members.Get(id); m != nil {
		return m.guest, nil
	}
	if !ms.self.Can.Has(bridge.Managing) || !ms.room.Breakouts.IsOpen() || id == ms.self.ID {
		return false, errNoParticipant()
	}
	at, err := bridge.ReadRoom(ctx, ms.handler.conn.Env.Host, ms.session.MainRoom(), bridge.AccessService)
	if err != nil {
		return false, err
	}
	for _, p := range slices.Concat(at.Participants, at.Elsewhere) {
		if p.ID == id {
			return isGuest(p), nil
		}
	}
	return false, errNoParticipant()
}

func errNoParticipant() error {
	return bridge.Errorf(bridge.NotFound, "the participant has left").WithReason("refusal.noParticipant")
}

func (ms *membership) mayVisit(group bridge.GroupID) bool {
	return ms.handler.server.Policy.AnyGroup || group.IsZero() || group == ms.lastGroup
}

// visit moves the client to a breakout room, or to the main room.
func (ms *membership) visit(ctx context.Context, q request) error {
	move := bridge.AssignGroup{Target: ms.self.ID, Group: q.Group}
	if ms.self.Can.Has(bridge.Managing) || !ms.room.Breakouts.IsOpen() || !ms.mayVisit(q.Group) {
		return ms.session.Do(ctx, move)
	}
	return bridge.RunCommands(ctx, ms.handler.conn.Env.Host, ms.session.MainRoom(), Name, move)
}

// record starts a recording of the client's room, or stops all of them.
func (ms *membership) record(ctx context.Context, q request) error {
	c := ms.handler.conn
	switch {
	case !ms.self.Can.Has(bridge.Managing):
		return bridge.Errorf(bridge.Forbidden, "only moderators can record").WithReason("refusal.moderatorsOnly")
	case !q.On:
		return moderate.StopRecordings(ctx, c, ms.session)
	case c.Env.Recorder == nil:
		return bridge.Errorf(bridge.NotSupported, "cannot record: recorder.dir is not set").WithReason("refusal.noRecorder")
	case !ms.session.Proven() && !c.Env.Dev:
		return bridge.ErrUnproven("use the recorder")
	case ms.room.IsRecorded():
		return bridge.Errorf(bridge.Exists, "the room is already being recorded").WithReason("refusal.alreadyRecording")
	}
	room, err := c.Env.Host.Lookup(ctx, ms.session.Room())
	if err == nil {
		req := ms.newRecordingRequest(room.ID)
		req.Group, req.Key = string(room.Parent), Name
		_, err = c.Env.Recorder.Start(ctx, req)
	}
	return err
}

// newRecordingRequest returns a request in the client's name.
func (ms *membership) newRecordingRequest(room bridge.RoomID) recording.Request {
	user := ms.self.EntitledUser()
	return recording.Request{
		Room: room, Dialect: Name, By: user, ByName: ms.self.Name, Starter: ms.self.ID, Client: bridge.Creator{User: user, Remote: ms.handler.conn.Remote},
	}
}

// isRecordedElsewhere reports to a moderator whether another room of the meeting is being recorded. A session receives
// no events about that.
func (ms *membership) isRecordedElsewhere(ctx context.Context) bool {
	if !ms.self.Can.Has(bridge.Managing) || !ms.room.Breakouts.IsOpen() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	isRecorded := func(id bridge.RoomID) bool {
		room, err := ms.handler.conn.Env.Host.Lookup(ctx, id)
		return err == nil && room.IsRecorded() && id != ms.session.Room()
	}
	return isRecorded(ms.session.MainRoom()) || slices.ContainsFunc(ms.room.Breakouts.Groups, func(g bridge.Group) bool { return isRecorded(g.Room) })
}

// sendDialIn replies with the room's dial-in number, if it has one.
func (ms *membership) sendDialIn(ctx context.Context, q request) error {
	env := ms.handler.conn.Env
	switch {
	case env.Telephone == "":
		return nil
	case !ms.session.Proven():
		return bridge.ErrUnproven("read the dial-in PIN")
	}
	n, err := env.Schedule().PINs.OfModerator(ctx, ms.session)
	if err != nil {
		return bridge.IgnoreCode(err, bridge.NotFound)
	}
	return ms.send("reply", fields{"id": q.ID, "number": fields{"tel": env.Telephone, "id": n.ID, "password": string(n.PIN)}})
}
