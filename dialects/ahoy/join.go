package ahoy

import (
	"context"
	"crypto/rand"
	"errors"
	"math"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// existsError reports that a conference cannot be created because it already exists.
type existsError struct {
	room bridge.RoomID
	err  error
}

func (e *existsError) Error() string { return e.err.Error() }
func (e *existsError) Unwrap() error { return e.err }

// redirectError reports that a conference is on another server.
type redirectError struct{ url string }

func (e *redirectError) Error() string { return "redirected to " + e.url }

// create handles CONFERENCE_CREATE_request (PROTOCOL.md 4.1). The client does not join the conference.
func (h *connHandler) create(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[createBody](m)
	if err != nil {
		return result{}, err
	}
	if !h.cfg.Create {
		const reason = "creating conferences is disabled (dialects.ahoy.create)"
		h.conn.Env.LogRefusedJoin(h.conn.Remote, bridge.RoomID(q.ConferenceID), reason)
		return result{}, bridge.Errorf(bridge.Forbidden, reason)
	}
	name := q.ConferenceID
	isGenerated := strings.TrimSpace(name) == ""
	if isGenerated {
		name = strings.ToLower(rand.Text()) // 128 bits; the ID appears in links
	}
	id, err := bridge.Normalize(name)
	if err == nil && !isGenerated {
		id, err = h.conn.Env.ResolveName(ctx, id)
	}
	if err != nil {
		return result{}, err
	}
	spec := h.conn.Env.WithTypedName(h.cfg.spec(id, q), q.ConferenceID)
	if isGenerated {
		spec = spec.WithName(bridge.SecretName)
	}
	spec.Creator = bridge.Creator{Remote: h.conn.Remote}
	if err := h.conn.Env.Host.Create(ctx, spec); err != nil {
		if bridge.CodeOf(err) == bridge.Exists {
			err = &existsError{room: id, err: err}
		}
		return result{}, err
	}
	r := &createResponse{ConferenceID: string(id), ConferenceName: q.ConferenceName, Description: q.Description}
	if r.ConferenceName == "" {
		r.ConferenceName = string(id)
	}
	return result{body: r}, nil
}

// spec returns the room settings for a create request, with defaults from the configuration.
func (c Config) spec(id bridge.RoomID, q createBody) bridge.Spec {
	s := bridge.Spec{
		ID: id, Secrets: map[bridge.Role]bridge.Secret{}, NeverJoined: c.Room.NeverJoined, EmptyTimeout: c.Room.EmptyTimeout,
		Settings: bridge.Settings{
			Title: q.ConferenceName, About: q.Description, Max: c.Room.MaxMember, Limit: c.Room.TimeLimit, KeepChat: c.Room.KeepChat,
			MaxBitrate: c.Room.MaxVideoBitrate * bitsPerKilobit, WaitingRoom: c.Room.WaitingRoom, Unlisted: c.Room.Unlisted,
		},
	}
	for role, secret := range map[bridge.Role]string{
		bridge.Moderator: q.ModeratorPassword, bridge.Speaker: q.Password, bridge.Listener: q.ListenerPassword,
	} {
		if secret != "" {
			s.Secrets[role] = bridge.Secret(secret)
		}
	}
	if q.MaxMember > 0 {
		s.Max = int(q.MaxMember)
	}
	if q.TimeLimit > 0 {
		s.Limit = time.Duration(q.TimeLimit) * time.Second
	}
	if q.MaxVideoBitrate > 0 {
		s.MaxBitrate = int(q.MaxVideoBitrate) * bitsPerKilobit
	}
	return s
}

// join handles CONFERENCE_JOIN_request (PROTOCOL.md 4.2).
func (h *connHandler) join(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[joinBody](m)
	if err != nil {
		return result{}, err
	}
	res, err := h.joinConference(ctx, m, q)
	if _, redirected := errors.AsType[*redirectError](err); err != nil && !redirected {
		h.conn.Env.LogRefusedJoin(h.conn.Remote, bridge.RoomID(q.ConferenceID), bridge.MessageOf(err))
	}
	return res, err
}

func (h *connHandler) joinConference(ctx context.Context, m message, q joinBody) (result, error) {
	if err := h.leaveRoom(ctx, bridge.ByWish); err != nil {
		return result{}, err
	}
	if strings.TrimSpace(q.ConferenceID) == "" {
		if !isNull(q.Invitation) || !isNull(q.Session) || !isNull(q.UUID) {
			return result{}, bridge.Errorf(bridge.Forbidden, "joining by invitation is not supported")
		}
		return result{}, bridge.Errorf(bridge.NotFound, "there is no such conference")
	}
	asked, _ := bridge.Normalize(q.ConferenceID) // an invalid ID may still be a conference name
	id, err := h.findRoom(ctx, asked, q)
	if err != nil {
		return result{}, err
	}
	session, err := h.joinRoom(ctx, id, q)
	if err != nil {
		return result{}, err
	}
	h.stopJoinTimer()
	h.isWebUI = webUITransaction.MatchString(m.transaction())
	h.wantsSessionEvents = bool(q.SessionEvents)
	h.hasPassword = q.Password != ""
	if session.At.Waiting {
		h.wait = &waitingJoin{session: session, request: m}
		return result{later: true}, nil
	}
	h.startMembership(session, session.At)
	return result{body: h.membership.buildJoinResponse()}, nil
}

// startMembership creates the membership for an admitted session.
func (h *connHandler) startMembership(session *bridge.Session, at bridge.Snapshot) {
	h.conn.Log = h.baseLog.With("room", at.Room.ID, "participant", at.Self.ID)
	h.conn.Log.Info("joined")
	h.membership = newMembership(h, session, at)
}

// findRoom returns the room with the conferenceID as its ID, or for a screen as its title (PROTOCOL.md 4.2).
func (h *connHandler) findRoom(ctx context.Context, id bridge.RoomID, q joinBody) (bridge.RoomID, error) {
	if id != "" {
		if url := h.cfg.redirect(id, ""); url != "" {
			return "", &redirectError{url}
		}
		id, err := h.conn.Env.ResolveName(ctx, id)
		var room bridge.Info
		if err == nil {
			room, err = h.conn.Env.Host.Lookup(ctx, id)
		}
		if err == nil && q.isScreen() {
			return h.chooseScreenRoom(ctx, room, q)
		}
		if bridge.CodeOf(err) != bridge.NotFound {
			return id, h.redirectIfMoved(err)
		}
	}
	return h.findByTitle(ctx, q)
}

// redirectIfMoved converts a Moved error to a redirect, if one is configured for the node.
func (h *connHandler) redirectIfMoved(err error) error {
	if err == nil || bridge.CodeOf(err) != bridge.Moved {
		return err
	}
	if url := h.cfg.redirect("", nodeOf(err)); url != "" {
		return &redirectError{url}
	}
	return err
}

// joinRoom joins the room, which checks the password and rate-limits wrong ones.
func (h *connHandler) joinRoom(ctx context.Context, id bridge.RoomID, q joinBody) (*bridge.Session, error) {
	req := bridge.JoinRequest{
		Room: id, Name: q.Name, Kind: bridge.Guest, Dialect: Name,
		Shows:  bridge.ShowsMute | bridge.ShowsTalking | bridge.NoUnmuteSignal | bridge.CameraByChat | bridge.NoReconnect | bridge.ScreenByID,
		Secret: bridge.Secret(q.Password),
		Key:    bridge.Secret(q.AttendanceKey),
		Attrs:  map[string]string{attrJoinName: cleanName(q.Name)},
	}
	req.Shows |= bridge.ControlsLock
	if h.cfg.Notes {
		req.Shows |= bridge.ShowsRecording | bridge.ShowsPolls
	}
	req.Person = strings.TrimSuffix(req.Name, screenSuffix)
	session, err := h.conn.Join(bridge.WithMaxWait(ctx, bridge.LongWait), req)
	if bridge.CodeOf(err) == bridge.Unavailable {
		if other, ok := strings.CutPrefix(h.conn.Env.OtherNode(), "http"); ok {
			return nil, &redirectError{"ws" + other}
		}
	}
	return session, h.redirectIfMoved(err)
}

// leave handles CONFERENCE_LEAVE_request (PROTOCOL.md 4.6). The connection may join again.
func (h *connHandler) leave(ctx context.Context, _ message) (result, error) {
	if h.membership != nil {
		h.membership.session.EndAdmission(ctx, bridge.EndAdmission{})
	}
	return result{}, h.leaveRoom(ctx, bridge.ByWish)
}

// leaveRoom ends the membership, or leaves the waiting room.
func (h *connHandler) leaveRoom(ctx context.Context, why bridge.Reason) error {
	var session *bridge.Session
	switch {
	case h.wait != nil:
		session = h.wait.session
		if err := h.refuseWaiting(outcomes[bridge.RoomLocked]); err != nil {
			return err
		}
	case h.membership != nil:
		session = h.membership.session
		h.membership.closePeers()
		h.membership = nil
		h.conn.Log.Info("left")
		h.conn.Log = h.baseLog
		h.startJoinTimer()
	default:
		return nil
	}
	return h.conn.Leave(ctx, session, why)
}

// startJoinTimer closes the connection unless it joins within joinTimeout.
func (h *connHandler) startJoinTimer() {
	h.cancelJoinTimer = h.conn.After(joinTimeout, func(context.Context) error { return dialects.ErrTimeout })
}

// stopJoinTimer cancels startJoinTimer.
func (h *connHandler) stopJoinTimer() {
	if h.cancelJoinTimer != nil {
		h.cancelJoinTimer()
		h.cancelJoinTimer = nil
	}
}

// waitingJoin is a join in the waiting room. Its response is sent on admission (PROTOCOL.md 4.2).
type waitingJoin struct {
	session *bridge.Session
	request message
}

// onWaitingEvent handles an event while the client is in the waiting room.
func (h *connHandler) onWaitingEvent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Admitted:
		session := h.wait.session
		err := session.Enter(ctx)
		if err == nil {
			return nil
		}
		if err := h.refuseWaiting(outcomeOf(err)); err != nil {
			return err
		}
		return h.conn.Leave(ctx, session, bridge.ByWish)
	case bridge.Entered:
		w := h.wait
		h.wait = nil
		h.startMembership(w.session, e.At)
		return h.reply(w.request, h.membership.buildJoinResponse(), outcome{statusOK, "OK"})
	case bridge.Kicked:
		return h.refuseWaiting(outcomes[bridge.RoomLocked])
	case bridge.Ended:
		return h.refuseWaiting(outcomes[bridge.NotFound])
	}
	return nil
}

// refuseWaiting responds with an error to the join that is in the waiting room.
func (h *connHandler) refuseWaiting(o outcome) error {
	w := h.wait
	h.wait = nil
	h.startJoinTimer()
	return h.reply(w.request, nil, o)
}

// nodeOf returns the node that a Moved error names.
func nodeOf(err error) bridge.NodeID {
	if e, ok := errors.AsType[*bridge.Error](err); ok {
		return e.Node
	}
	return ""
}

// secondsLeft returns remainingSeconds (PROTOCOL.md 4.2). It rounds up, because the web client leaves when its
// countdown reaches zero.
func secondsLeft(r bridge.Info, now time.Time) int64 {
	left, limited := r.Remaining(now)
	if !limited {
		return unlimited
	}
	return int64(math.Ceil(left.Seconds()))
}
