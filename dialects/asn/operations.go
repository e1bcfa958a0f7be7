package asn

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// outcome is the result of an operation. If finish is set, it completes the value. It may block until its context
// ends, so a connection runs it in another goroutine.
type outcome struct {
	value  rose.Value
	finish func(ctx context.Context)
}

// pendingResult is the result of an action that finish has yet to complete, as in an outcome.
type pendingResult struct {
	rose.Value
	finish func(ctx context.Context)
}

// finishResult completes a pendingResult. It returns any other value unchanged.
func finishResult(ctx context.Context, v rose.Value) rose.Value {
	p, pending := v.(pendingResult)
	if !pending {
		return v
	}
	p.finish(ctx)
	return p.Value
}

// maxPending is the number of responses that a connection completes concurrently. Further actions are completed
// before the next message is read, which bounds the memory for images.
const maxPending = 16

// method handles an operation that needs no party.
type method func(ctx context.Context, c *caller, argument rose.Value) (outcome, error)

// action handles an operation of a party.
type action func(ms *membership, ctx context.Context, argument rose.Value) (rose.Value, error)

// methods are the operations that need no party (PROTOCOL.md 5).
var methods = map[int64]method{
	rose.OpRequestAuthToken:      asMethod((*caller).requestToken),
	rose.OpJoinConference:        asMethod((*caller).join),
	rose.OpScheduleMeeting:       asMethod((*caller).schedule),
	rose.OpUpdateMeeting:         asMethod((*caller).update),
	rose.OpCancelMeeting:         asMethod((*caller).cancel),
	rose.OpListScheduledMeetings: asMethod((*caller).list),
}

// actions are the operations of a party, and the events that a client may send.
var actions = map[int64]action{
	rose.OpLeaveConference:       asAction((*membership).leaveConference),
	rose.OpConferenceKeepAlive:   asAction((*membership).keepAlive),
	rose.OpConfigurePublishing:   asAction((*membership).configurePublishing),
	rose.OpSubscribeMedia:        asAction((*membership).subscribe),
	rose.OpUnsubscribeMedia:      asAction((*membership).unsubscribe),
	rose.OpConfigureMedia:        asAction((*membership).configureMedia),
	rose.OpRemoveParty:           asAction((*membership).removeParty),
	rose.OpGetPartyList:          asAction((*membership).partyList),
	rose.OpGetImage:              asAction((*membership).getImage),
	rose.OpSDPOffer:              asEventAction((*membership).onOffer),
	rose.OpSDPAnswer:             asEventAction((*membership).onAnswer),
	rose.OpTrickleIce:            asEventAction((*membership).onTrickleIce),
	rose.OpGatheringIceCompleted: asEventAction((*membership).onGatheringCompleted),
}

func asMethod[A rose.Value](f func(*caller, context.Context, A) (outcome, error)) method {
	return func(ctx context.Context, c *caller, argument rose.Value) (outcome, error) {
		a, ok := argument.(A)
		if !ok {
			return outcome{}, bridge.Errorf(bridge.Internal, "the argument type does not match the operation")
		}
		return f(c, ctx, a)
	}
}

func asAction[A, R rose.Value](f func(*membership, context.Context, A) (R, error)) action {
	return func(ms *membership, ctx context.Context, argument rose.Value) (rose.Value, error) {
		a, ok := argument.(A)
		if !ok {
			return nil, bridge.Errorf(bridge.Internal, "the argument type does not match the operation")
		}
		return f(ms, ctx, a)
	}
}

func asEventAction[A rose.Value](f func(*membership, context.Context, A) error) action {
	return func(ms *membership, ctx context.Context, argument rose.Value) (rose.Value, error) {
		a, ok := argument.(A)
		if !ok {
			return nil, bridge.Errorf(bridge.Internal, "the argument type does not match the operation")
		}
		return nil, f(ms, ctx, a)
	}
}

// sessionOf returns the session token of an argument, or nil if it has none.
func sessionOf(argument rose.Value) *bridge.Secret {
	switch a := argument.(type) {
	case interface{ Session() bridge.Secret }:
		return new(a.Session())
	case *rose.SDPOfferArgument:
		return a.SessionToken
	case *rose.SDPAnswerArgument:
		return a.SessionToken
	case *rose.TrickleIceArgument:
		return a.SessionToken
	case *rose.GatheringIceCompletedArgument:
		return a.SessionToken
	}
	return nil
}

// perform executes an operation whose argument has been decoded.
func (c *caller) perform(ctx context.Context, op rose.Operation, argument rose.Value) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if do := methods[op.ID]; do != nil {
		if op.ID == rose.OpJoinConference && c.handler == nil {
			return outcome{}, fail(rose.NeedsConnection, "joining a conference requires a WebSocket or TCP connection")
		}
		return do(ctx, c, argument)
	}
	do := actions[op.ID]
	if do == nil {
		return outcome{}, nil // an event that only the server sends
	}
	token := sessionOf(argument)
	ms, err := c.findMembership(token)
	if err != nil {
		return outcome{}, err
	}
	if ms == nil {
		id, ok := c.server.partyOf(*token)
		if !ok {
			c.reportInvalidToken()
			return outcome{}, errNoParty
		}
		v, err := c.server.bus.forward(ctx, id, op, argument)
		return outcome{value: v}, err
	}
	v, err := ms.runAction(ctx, op, do, argument)
	if p, pending := v.(pendingResult); pending && ms.handler.pending < maxPending {
		return outcome{value: p.Value, finish: p.finish}, err
	}
	return outcome{value: finishResult(ctx, v)}, err
}

// findMembership returns the party of a session token or, without a token, the only party of the connection
// (PROTOCOL.md 11.1). It returns nil if the party is not on this connection.
func (c *caller) findMembership(token *bridge.Secret) (*membership, error) {
	switch {
	case token == nil && (c.handler == nil || len(c.handler.memberships) != 1):
		return nil, errNoParty
	case token == nil:
		return c.handler.memberships[0], nil
	case c.handler == nil:
		return nil, nil
	}
	for _, ms := range c.handler.memberships {
		if ms.token == *token {
			return ms, nil
		}
	}
	return nil, nil
}

// reportInvalidToken reports an invalid token to the gate as a failed login.
func (c *caller) reportInvalidToken() {
	who := bridge.Credentials{Dialect: Name, Remote: c.remote(), Unguessable: true}
	c.server.env.Gate.Failed(who)
}
