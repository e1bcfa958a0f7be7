package bridge

import (
	"context"
	"time"
)

// This file asks the node whether it takes a client, before any room is asked (DECISIONS.md 51).

// Standing is a client's relation to a node. The higher it is, the higher is the load at which the node admits the
// client. It grants nothing in the room.
type Standing uint8

// The standings.
const (
	NewMeeting       Standing = iota // the meeting does not run
	MeetingElsewhere                 // the meeting has participants only on other nodes
	MeetingHere                      // the meeting has participants on this node, or has just had one
	Returning                        // the client is such a participant
)

// Values of Arrival.MaxWait.
const (
	DefaultMaxWait = 3 * time.Second  // for a client that gives up after 5 s
	LongWait       = 12 * time.Second // for a client that waits for at least 15 s
)

type maxWaitKey struct{}

// WithMaxWait sets Arrival.MaxWait for the joins with the returned context. It must leave time for the join itself.
func WithMaxWait(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, maxWaitKey{}, d)
}

// An Arrival is a client that wants to enter a meeting through this node.
type Arrival struct {
	Room      RoomID        // empty for a caller who has yet to enter a PIN
	Client    ParticipantID // zero unless the client has its ID before the join
	MaxWait   time.Duration // for the decision; zero means DefaultMaxWait, and a negative value no wait
	Hidden    bool          // the client is a viewer, and sends no media
	Counted   bool          // the client has a session on this node already, as a caller who names a meeting has
	Probe     bool          // the client only asks, so the decision must change nothing
	Auxiliary bool          // the request adds no client: it creates a room, or serves a client that has joined
}

// A StandingFunc searches the node's sessions for an arrival's standing. Call it at most once. With replacesConnected, a
// client that cannot prove its return may take over the place of a session whose connection is still open.
type StandingFunc func(replacesConnected bool) Standing

// An ArrivalPolicy decides whether the node takes a client. Unless it returns an error, done is called after the join.
type ArrivalPolicy func(context.Context, Arrival, StandingFunc) (done func(joined bool), err error)

// ErrDraining is the refusal of a draining node.
var ErrDraining error = Errorf(Unavailable, "the server is shutting down: try again in a moment").WithReason("refusal.shuttingDown")

// SetArrivalPolicy sets the policy for Arrive, CheckCreate and callers who name a meeting. Without one, all pass.
func (l *Local) SetArrivalPolicy(p ArrivalPolicy) { l.arrivalPolicy.Store(&p) }

func (l *Local) decideArrival(ctx context.Context, a Arrival, standing StandingFunc) (func(bool), error) {
	if policy := l.arrivalPolicy.Load(); policy != nil {
		return (*policy)(ctx, a, standing)
	}
	return func(bool) {}, nil
}

// CheckCreate returns the error with which the ArrivalPolicy refuses the creation of a room.
func (l *Local) CheckCreate(ctx context.Context, room RoomID) error {
	done, err := l.decideArrival(ctx, Arrival{Room: room, Auxiliary: true}, func(bool) Standing { return NewMeeting })
	if err == nil {
		done(false)
	}
	return err
}

// Arrive calls join if the ArrivalPolicy takes the client of a request.
func (l *Local) Arrive(ctx context.Context, req JoinRequest, join func() (*Session, error)) (*Session, error) {
	req = req.unwrapProbe()
	return l.arrive(ctx, req.arrival(ctx), &req, join)
}

func (l *Local) arrive(ctx context.Context, a Arrival, req *JoinRequest, join func() (*Session, error)) (*Session, error) {
	search := placeSearch{table: &l.places, req: req}
	defer search.release()
	done, err := l.decideArrival(ctx, a, search.findStanding)
	if err != nil {
		return nil, err
	}
	s, err := join()
	if err == nil {
		l.places.enter(s.state, search)
	}
	done(err == nil)
	return s, err
}

func (req JoinRequest) arrival(ctx context.Context) Arrival {
	a := Arrival{Room: req.Room, Client: req.ID, Hidden: req.Kind.Hidden(), Probe: req.Probe != nil}
	a.Auxiliary = (req.IsAuxiliary() || req.checksCredentialsOnly()) && !req.IsViewer()
	a.MaxWait, _ = ctx.Value(maxWaitKey{}).(time.Duration)
	if req.awaitsPIN() {
		a.Room = ""
	}
	return a
}

// awaitsPIN reports whether the request is that of a caller who has not named a meeting yet.
func (req JoinRequest) awaitsPIN() bool { return req.Kind == Phone && req.Room.Internal() }

// moveOrArrive moves a session. Only a caller's move to its first meeting is an arrival.
func (s *Session) moveOrArrive(ctx context.Context, req JoinRequest) error {
	st := s.state
	if !st.route.req.awaitsPIN() {
		return st.move(ctx, req)
	}
	req = st.completeMove(req)
	a := req.arrival(ctx)
	a.Counted = true
	_, err := st.local.arrive(ctx, a, &req, func() (*Session, error) { return s, st.move(ctx, req) })
	return err
}
