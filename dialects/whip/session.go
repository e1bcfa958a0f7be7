package whip

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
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
	s      *Service
	id     bridge.UUID
	log    *slog.Logger
	ctx    context.Context // its cause is the reason why the session ends
	cancel context.CancelCauseFunc
	calls  chan func(context.Context) // run by the session's goroutine
	done   chan struct{}              // closed when the session has left its room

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
		WHIPSession: d, s: s, id: bridge.NewUUID(), log: s.env.Log.With("room", string(d.Join.Room), "play", d.Play),
		calls: make(chan func(context.Context)), done: make(chan struct{}),
		offer: offer, etag: newETag(), patches: rate.NewLimiter(rate.Limit(limits.Rate), limits.Burst),
	}
	x.ctx, x.cancel = context.WithCancelCause(context.Background())
	return x
}

// start joins the room, answers the offer and starts the session's goroutine.
func (x *session) start(ctx context.Context) (response, error) {
	offered, err := offeredKinds(x.offer, x.Play)
	if err == nil {
		err = x.s.register(x)
	}
	if err != nil {
		return response{}, err
	}
	x.role = &encoder{x: x, id: bridge.NewPublicationID(), tracks: offered}
	if x.Play {
		x.role = &player{x: x, tracks: offered, feed: dialects.RoomFeed{Only: x.Only}}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(x.ctx, cancel)()
	answer, err := x.connect(ctx)
	if err != nil {
		x.end(err)
		return response{}, err
	}
	x.s.started.Add(1)
	x.log = x.log.With("participant", x.room.At.Self.ID.String())
	x.log.Info("session started", "remote", x.Join.Remote)
	res := response{Status: http.StatusCreated, Type: typeSDP, ETag: x.etag, Body: string(answer)}
	go func() {
		err := x.run(x.ctx)
		x.log.Info("session ended", "err", err)
		x.end(err)
	}()
	return res, nil
}

// connect joins the room and negotiates. A client in the waiting room gets its answer too, because it cannot wait
// for one.
func (x *session) connect(ctx context.Context) (answer bridge.SDP, err error) {
	if x.room, err = x.s.env.Host.Join(ctx, x.Join); err != nil {
		return "", err
	}
	o := x.role.peerOptions()
	o.Waits = true
	if x.peer, err = x.room.Connect(ctx, o); err != nil {
		return "", err
	}
	if answer, err = x.peer.Answer(ctx, x.offer); err != nil {
		return "", err
	}
	if err = x.role.checkAnswer(acceptedKinds(answer)); err != nil || x.room.At.Waiting {
		return answer, err
	}
	at := x.room.At
	x.room.At = bridge.Snapshot{Self: at.Self} // a large room's snapshot would stay in memory
	return answer, x.role.enter(ctx, at)
}

// run handles events and requests until the session ends, and returns the reason.
func (x *session) run(ctx context.Context) (err error) {
	if x.Login.User != "" {
		defer x.s.env.Revocations.Watch(ctx, x.Login, func() { x.cancel(endReason(bridge.ByModerator)) })()
	}
	keyCheck := time.NewTicker(keyCheckInterval)
	defer keyCheck.Stop()
	for err == nil {
		select {
		case <-x.room.Ready():
			err = x.drain(ctx)
		case call := <-x.calls:
			call(ctx)
		case <-keyCheck.C:
			err = x.checkKey(ctx)
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return err
}

func (x *session) drain(ctx context.Context) error {
	events, lost := x.room.Drain(ctx)
	for _, e := range events {
		if err := x.onEvent(ctx, e); err != nil {
			return err
		}
	}
	return lost
}

func (x *session) onEvent(ctx context.Context, e bridge.Event) error {
	switch e := e.(type) {
	case bridge.Admitted:
		return x.room.Do(ctx, bridge.Enter{})
	case bridge.Entered:
		return x.role.enter(ctx, e.At)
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
	if x.room.PeerCount() == 0 { // kicked, or sent to the waiting room
		return endReason(bridge.ByModerator)
	}
	return x.role.observe(ctx, e)
}

// checkKey returns an error if the session's key no longer admits to the room. A database outage ends no session.
func (x *session) checkKey(ctx context.Context) error {
	if x.Key.ID.IsZero() {
		return nil
	}
	k, err := x.s.opts.Keys.Get(ctx, x.Key.ID)
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && !admitsTo(k, x.Key.Room) {
		return endReason(bridge.ByModerator)
	}
	return nil
}

// end leaves the room and removes the session.
func (x *session) end(cause error) {
	x.cancel(cause)
	why, orderly := errors.AsType[endReason](cause)
	if !orderly {
		why = endReason(bridge.ByLoss)
	}
	if x.room != nil {
		ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
		defer cancel()
		if err := x.room.Leave(ctx, bridge.Reason(why)); err != nil {
			x.log.Warn("could not leave the room", "err", err)
		}
	}
	x.s.withTable(func(t sessionTable) { delete(t, x.id) })
	close(x.done)
}

// wait waits until the session has ended, or ctx is done.
func (x *session) wait(ctx context.Context) {
	select {
	case <-x.done:
	case <-ctx.Done():
	}
}
