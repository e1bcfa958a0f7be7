package ahoy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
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
func (s *connHandler) create(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[createBody](m)
	if err != nil {
		return result{}, err
	}
	if !s.cfg.Create {
		return result{}, bridge.Errorf(bridge.Forbidden, "creating conferences is disabled (dialects.ahoy.create)")
	}
	name := q.ConferenceID
	if strings.TrimSpace(name) == "" {
		name = strings.ToLower(rand.Text()) // 128 bits; the ID appears in links
	}
	id, err := bridge.Normalize(name)
	if err != nil {
		return result{}, err
	}
	grant, err := s.c.Env.Gate.Admit(ctx, s.credentials(id))
	if err != nil {
		return result{}, fmt.Errorf("create %q: %w", id, err)
	}
	spec := s.cfg.spec(id, q)
	spec.Creator = bridge.Creator{User: grant.User, Remote: s.c.Remote}
	if err := s.c.Env.Host.Create(ctx, spec); err != nil {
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

func (s *connHandler) credentials(room bridge.RoomID) bridge.Credentials {
	return bridge.Credentials{Dialect: Name, Remote: s.c.Remote, Room: room}
}

// join handles CONFERENCE_JOIN_request (PROTOCOL.md 4.2).
func (s *connHandler) join(ctx context.Context, m message) (result, error) {
	q, err := decodeBody[joinBody](m)
	if err != nil {
		return result{}, err
	}
	if err := s.leaveRoom(ctx, bridge.ByWish); err != nil {
		return result{}, err
	}
	if strings.TrimSpace(q.ConferenceID) == "" {
		if !isNull(q.Invitation) || !isNull(q.Session) || !isNull(q.UUID) {
			return result{}, bridge.Errorf(bridge.Forbidden, "joining by invitation is not supported")
		}
		return result{}, bridge.Errorf(bridge.NotFound, "there is no such conference")
	}
	asked, _ := bridge.Normalize(q.ConferenceID) // an invalid ID may still be a conference name
	grant, err := s.c.Env.Gate.Admit(ctx, s.credentials(asked))
	if err != nil {
		return result{}, fmt.Errorf("join %q: %w", asked, err)
	}
	id, err := s.findRoom(ctx, asked, q.ConferenceID)
	if err != nil {
		return result{}, err
	}
	session, err := s.joinRoom(ctx, id, q, grant)
	if err != nil {
		return result{}, err
	}
	s.stopJoinTimer()
	s.isWebUI = webUITransaction.MatchString(m.transaction())
	if session.At.Waiting {
		s.wait = &waitingJoin{session: session, request: m}
		return result{later: true}, nil
	}
	s.startMembership(session, session.At)
	return result{body: s.membership.buildJoinResponse()}, nil
}

// startMembership creates the membership for an admitted session.
func (s *connHandler) startMembership(session *bridge.Session, at bridge.Snapshot) {
	s.c.Log = s.log.With("room", at.Room.ID, "participant", at.Self.ID)
	s.c.Log.Info("joined")
	s.membership = newMembership(s, session, at)
}

// findRoom returns the room with the conferenceID, or else the only listed room with that name. The web client
// passes the name to the screen sharing extension (PROTOCOL.md 4.2).
func (s *connHandler) findRoom(ctx context.Context, id bridge.RoomID, name string) (bridge.RoomID, error) {
	if id != "" {
		if url := s.cfg.redirect(id, ""); url != "" {
			return "", &redirectError{url}
		}
		_, err := s.c.Env.Host.Lookup(ctx, id)
		if bridge.CodeOf(err) != bridge.NotFound {
			return id, s.redirectIfMoved(err)
		}
	}
	rooms, err := s.names.Find(ctx, func(r bridge.Info) bool {
		return r.Title != "" && strings.TrimSpace(r.Title) == strings.TrimSpace(name)
	})
	if err == nil && len(rooms) != 1 {
		err = bridge.Errorf(bridge.NotFound, "there is no such conference")
	}
	if err != nil {
		return "", err
	}
	return rooms[0].ID, nil
}

// redirectIfMoved converts a Moved error to a redirect, if one is configured for the node.
func (s *connHandler) redirectIfMoved(err error) error {
	if err == nil || bridge.CodeOf(err) != bridge.Moved {
		return err
	}
	if url := s.cfg.redirect("", nodeOf(err)); url != "" {
		return &redirectError{url}
	}
	return err
}

// joinRoom joins the room and reports a wrong password to the gate.
func (s *connHandler) joinRoom(ctx context.Context, id bridge.RoomID, q joinBody, grant bridge.Grant) (*bridge.Session, error) {
	req := bridge.JoinRequest{
		Room: id, User: grant.User, Name: q.Name, Kind: bridge.Guest, Dialect: Name,
		Shows:  bridge.ShowsMute | bridge.ShowsTalking,
		Secret: bridge.Secret(q.Password), AtMost: grant.Role, Add: grant.Add,
	}
	if s.cfg.Notes {
		req.Shows |= bridge.ShowsRecording
	}
	if grant.User != "" {
		req.Kind = bridge.Person
	}
	if grant.Name != "" {
		req.Name = grant.Name
	}
	req.Person = strings.TrimSuffix(req.Name, screenSuffix)
	session, err := s.c.Join(ctx, req)
	if bridge.CodeOf(err) == bridge.WrongSecret {
		s.c.Env.Gate.Failed(s.credentials(id))
	}
	if bridge.CodeOf(err) == bridge.Unavailable {
		if other, ok := strings.CutPrefix(s.c.Env.OtherNode(), "http"); ok {
			return nil, &redirectError{"ws" + other}
		}
	}
	return session, s.redirectIfMoved(err)
}

// leave handles CONFERENCE_LEAVE_request (PROTOCOL.md 4.6). The connection may join again.
func (s *connHandler) leave(ctx context.Context, _ message) (result, error) {
	return result{}, s.leaveRoom(ctx, bridge.ByWish)
}

// leaveRoom ends the membership, or leaves the waiting room.
func (s *connHandler) leaveRoom(ctx context.Context, why bridge.Reason) error {
	var session *bridge.Session
	switch {
	case s.wait != nil:
		session = s.wait.session
		if err := s.refuseWaiting(outcomes[bridge.RoomLocked]); err != nil {
			return err
		}
	case s.membership != nil:
		session = s.membership.session
		s.membership.closePeers()
		s.membership = nil
		s.c.Log.Info("left")
		s.c.Log = s.log
		s.startJoinTimer()
	default:
		return nil
	}
	return s.c.Leave(ctx, session, why)
}

// startJoinTimer closes the connection unless it joins within joinTimeout.
func (s *connHandler) startJoinTimer() {
	s.cancelJoinTimer = s.c.After(joinTimeout, func(context.Context) error { return dialects.ErrTimeout })
}

// stopJoinTimer cancels startJoinTimer.
func (s *connHandler) stopJoinTimer() {
	if s.cancelJoinTimer != nil {
		s.cancelJoinTimer()
		s.cancelJoinTimer = nil
	}
}

// waitingJoin is a join in the waiting room. Its response is sent on admission (PROTOCOL.md 4.2).
type waitingJoin struct {
	session *bridge.Session
	request message
}

// onWaitingEvent handles an event while the client is in the waiting room.
func (s *connHandler) onWaitingEvent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Admitted:
		session := s.wait.session
		err := session.Do(ctx, bridge.Enter{})
		if err == nil || bridge.CodeOf(err) == bridge.Forbidden {
			return nil // Entered follows, unless the moderator has withdrawn the admission
		}
		if err := s.refuseWaiting(outcomeOf(err)); err != nil {
			return err
		}
		return s.c.Leave(ctx, session, bridge.ByWish)
	case bridge.Entered:
		w := s.wait
		s.wait = nil
		s.startMembership(w.session, e.At)
		return s.reply(w.request, s.membership.buildJoinResponse(), outcome{statusOK, "OK"})
	case bridge.Kicked:
		return s.refuseWaiting(outcomes[bridge.RoomLocked])
	case bridge.Ended:
		return s.refuseWaiting(outcomes[bridge.NotFound])
	}
	return nil
}

// refuseWaiting responds with an error to the join that is in the waiting room.
func (s *connHandler) refuseWaiting(o outcome) error {
	w := s.wait
	s.wait = nil
	s.startJoinTimer()
	return s.reply(w.request, nil, o)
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
