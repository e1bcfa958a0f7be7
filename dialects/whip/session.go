package whip

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/bridge/usage"
	"dragoman/dialects"
)

const (
	leaveTimeout     = 5 * time.Second
	keyCheckInterval = 30 * time.Second // how often a session checks that its key is still valid
)

// endReason is the error with which a session ends in an orderly way.
type endReason bridge.Reason

// Error implements error.
func (r endReason) Error() string { return "ended " + bridge.Reason(r).String() }

// A role is the part of a session that differs between an encoder and a player.
type role interface {
	// peerOptions returns the settings of the peer connection.
	peerOptions() bridge.PeerOptions
	// checkAnswer returns an error if the negotiation has lost a track that the client needs.
	checkAnswer(answered dialects.Kinds) error
	// enter starts the media, when the participant is in the room.
	enter(ctx context.Context, at bridge.Snapshot) error
	// observe applies an event.
	observe(ctx context.Context, e bridge.Event) error
}

// session is one encoder or player.
type session struct {
	dialects.WHIPSession
	service *Service
	id      bridge.UUID
	log     *slog.Logger
	ctx     context.Context // its cause is the reason why the session ends
	cancel  context.CancelCauseFunc
	calls   chan func(context.Context) // run by the session's goroutine
	done    chan struct{}              // closed when the session has left its room

	// The goroutine of the POST uses these fields, and then the session's goroutine.
	room    *bridge.Session
	peer    bridge.Peer
	role    role
	offer   bridge.SDP
	etag    string // identifies the ICE session
	patches *rate.Limiter
}

func (s *Service) newSession(d dialects.WHIPSession, offer bridge.SDP) *session {
	limits := s.limits()
	x := &session{
		WHIPSession: d, service: s, id: bridge.NewUUID(), log: s.env.Log.With("room", string(d.Join.Room), "play", d.Play),
		calls: make(chan func(context.Context)), done: make(chan struct{}),
		offer: offer, etag: newETag(), patches: rate.NewLimiter(rate.Limit(limits.Rate), limits.Burst),
	}
	x.ctx, x.cancel = context.WithCancelCause(context.Background())
	return x
}

// start joins the room, answers the offer and starts the session's goroutine.
func (s *session) start(ctx context.Context, userAgent string) (response, error) {
	offered, err := offeredKinds(s.offer, s.Play)
	if err == nil {
		err = s.service.register(s)
	}
	if err != nil {
		return response{}, err
	}
	s.role = &encoder{session: s, id: bridge.NewPublicationID(), tracks: offered}
	if s.Play {
		s.role = newPlayer(s, offered)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	answer, err := s.connect(ctx, userAgent)
	if err != nil {
		s.end(err)
		return response{}, err
	}
	s.service.started.Add(1)
	s.log = s.log.With("participant", s.room.At.Self.ID.String())
	s.log.Info("session started", "remote", s.Join.Remote)
	res := response{Status: http.StatusCreated, Type: typeSDP, ETag: s.etag, Body: string(answer)}
	go func() {
		err := s.run(s.ctx, userAgent)
		s.log.Info("session ended", "err", err)
		s.end(err)
	}()
	return res, nil
}

// connect joins the room and negotiates. A client in the waiting room gets its answer too, because it cannot wait
// for one.
func (s *session) connect(ctx context.Context, userAgent string) (answer bridge.SDP, err error) {
	if s.room, err = s.service.env.Host.Join(ctx, s.Join); err != nil {
		return "", err
	}
	s.room.SetClient(userAgent)
	o := s.role.peerOptions()
	o.Waits = true
	if s.peer, err = s.room.Connect(ctx, o); err != nil {
		return "", err
	}
	if answer, err = s.peer.Answer(ctx, s.offer); err != nil {
		return "", err
	}
	if err = s.role.checkAnswer(acceptedKinds(answer)); err != nil || s.room.At.Waiting {
		return answer, err
	}
	at := s.room.At
	s.room.At = bridge.Snapshot{Self: at.Self} // a large room's snapshot would stay in memory
	return answer, s.role.enter(ctx, at)
}

// run handles events and requests until the session ends, and returns the reason.
func (s *session) run(ctx context.Context, userAgent string) (err error) {
	s.countUse(userAgent)
	if s.Login.User != "" {
		defer s.service.env.Revocations.Watch(ctx, s.Login, func() { s.cancel(endReason(bridge.ByModerator)) })()
	}
	keyCheck := time.NewTicker(keyCheckInterval)
	defer keyCheck.Stop()
	for err == nil {
		select {
		case <-s.room.Ready():
			err = s.drain(ctx)
		case call := <-s.calls:
			call(ctx)
		case <-keyCheck.C:
			s.countUse(userAgent)
			err = s.checkKey(ctx)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return err
}

// countUse records that the session of another dialect needs this service. The call's reports name only that dialect.
func (s *session) countUse(userAgent string) {
	if count := s.service.env.CountUse; count != nil && s.Join.Dialect != Name {
		count(usage.Use{UserAgent: userAgent, Remote: s.Join.Remote})
	}
}

func (s *session) drain(ctx context.Context) error {
	events, lost := s.room.Drain(ctx)
	for _, e := range events {
		if err := s.onEvent(ctx, e); err != nil {
			return err
		}
	}
	return lost
}

func (s *session) onEvent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Admitted:
		return s.room.Enter(ctx)
	case bridge.Entered:
		return s.role.enter(ctx, e.At)
	case bridge.Ended:
		return endReason(e.Reason)
	case bridge.Relocated:
		return endReason(bridge.ByMove)
	case bridge.PeerChanged:
		switch e.State {
		case bridge.PeerFailed:
			return endReason(bridge.ByLoss)
		case bridge.PeerClosed:
			return endReason(bridge.ByWish)
		}
	}
	if s.room.PeerCount() == 0 { // kicked, or sent to the waiting room
		return endReason(bridge.ByModerator)
	}
	return s.role.observe(ctx, e)
}

// checkKey returns an error if the session's key no longer admits to the room. A database outage ends no session.
func (s *session) checkKey(ctx context.Context) error {
	if s.Key.ID.IsZero() {
		return nil
	}
	k, err := s.service.opts.Keys.Get(ctx, s.Key.ID)
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && !admitsTo(k, s.Key.Room) {
		return endReason(bridge.ByModerator)
	}
	return nil
}

// end leaves the room and removes the session.
func (s *session) end(cause error) {
	s.cancel(cause)
	why, orderly := errors.AsType[endReason](cause)
	if !orderly {
		why = endReason(bridge.ByLoss)
	}
	if s.room != nil {
		ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
		defer cancel()
		if err := s.room.Leave(ctx, bridge.Reason(why)); err != nil {
			s.log.Warn("could not leave the room", "err", err)
		}
	}
	s.service.withTable(func(t sessionTable) { delete(t, s.id) })
	close(s.done)
}

// wait waits until the session has ended, or ctx is done.
func (s *session) wait(ctx context.Context) {
	select {
	case <-s.done:
	case <-ctx.Done():
	}
}
