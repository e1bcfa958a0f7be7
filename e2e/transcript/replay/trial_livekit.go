package replay

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// ErrNoSigner is the error of a script that has "token" steps if Options.Sign is nil.
var ErrNoSigner = errors.New("the transcript needs newly signed access tokens, but no API key was given")

// A Negotiator is a Stage whose clients negotiate their media by themselves, as LiveKit's SDKs do. Scripts with a
// dial step that has an "encoding" require one.
type Negotiator interface {
	Stage
	// NewSession creates the media session of a client. The Stage closes it, unless the caller has.
	NewSession(who string, p lkview.Params) Session
}

// A Session holds the peer connections of a LiveKit client. Its methods return the messages to send to the server.
type Session interface {
	// Handle applies a message from the server.
	Handle(ctx context.Context, msg any) ([]any, error)
	// Publish starts sending "audio" or "video" under a track ID, or stops if kind is "nothing".
	Publish(ctx context.Context, id, kind string) ([]any, error)
	// Packets returns the number of RTP packets received of a MediaStream.
	Packets(stream string) int
	Close()
}

// mediaPoll is the interval at which a trial checks for packets.
const mediaPoll = 20 * time.Millisecond

// declareToken signs a token with the step's claims, unless the options give the variable a value.
func (t *trial) declareToken(s *transcript.Step) error {
	if value, ok := t.Values[s.As]; ok {
		t.vars[s.As] = value
		return nil
	}
	if t.Sign == nil {
		return ErrNoSigner
	}
	rendered, err := t.render("", s.Msg.V)
	if err != nil {
		t.recordResult(s, err)
		return nil
	}
	claims, _ := rendered.(map[string]any)
	t.vars[s.As], err = t.Sign(claims)
	return err
}

// viewOf returns a new view for a dial step.
func (t *trial) viewOf(s *transcript.Step) *lkview.View {
	query := url.Values{}
	for key, text := range s.Query {
		if value, err := t.vars.Expand(text); err == nil {
			text = value
		}
		query.Set(key, text)
	}
	return lkview.New(query)
}

// attachSession gives a connection its view and its media session. A connection that resumes takes the session over.
func (t *trial) attachSession(e *trialConn) error {
	stage, ok := t.world.(Negotiator)
	if !ok {
		return errors.New("the transcript needs LiveKit clients with media, which this environment does not provide")
	}
	e.view = t.viewOf(e.dialled)
	for _, old := range t.trialConns {
		if old.session != nil && e.view.Resumes != "" && old.view.Self == e.view.Resumes {
			e.session, e.view.Self, old.session = old.session, old.view.Self, nil
			return nil
		}
	}
	e.session = stage.NewSession(e.who, e.view.Params)
	return nil
}

// endSession closes the peer connections of a closed connection, unless a later connection resumes its session.
func (t *trial) endSession(e *trialConn) {
	if e.session == nil || slices.ContainsFunc(t.script.Steps[t.at:], func(s transcript.Step) bool {
		return s.Do == "dial" && e.view.Self != "" && t.viewOf(&s).Resumes == e.view.Self
	}) {
		return
	}
	e.session.Close()
	e.session = nil
}

// handleViewFrame passes a frame to the connection's session, and queues the messages of its view.
func (t *trial) handleViewFrame(ctx context.Context, e *trialConn, x *receivedFrame) {
	if e.session != nil && !e.view.Left {
		name, _ := lkview.Split(x.value)
		replies, err := e.session.Handle(ctx, x.value)
		if err = errors.Join(err, t.sendAll(e, replies)); err != nil {
			t.addFinding(&transcript.Step{Who: e.who, Line: t.line()}, Finding{Kind: transcript.Changed, Frame: name, Got: err.Error()})
		}
	}
	for _, msg := range e.view.Receive(x.value) {
		e.count++
		t.deliver(ctx, e, &receivedFrame{Message: x.Message, Frame: e.quirks.Frame(msg), n: e.count, value: msg, decoded: true})
	}
}

// sendAll sends the messages of a session.
func (t *trial) sendAll(e *trialConn, messages []any) error {
	for _, msg := range messages {
		kind, data, err := t.encode(e.who, e.dialled.Encoding, msg)
		if err == nil {
			err = e.c.send(kind, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// viewStep plays a send or media step of a connection that has a view.
func (t *trial) viewStep(ctx context.Context, e *trialConn, s *transcript.Step) error {
	switch {
	case s.Do != "media":
		if msg, err := t.render(s.Who, s.Msg.V); err == nil {
			e.view.Send(msg)
		}
		return t.send(ctx, s)
	case e.session == nil:
		return errors.New("another connection has resumed the client's session")
	case s.Receives != "":
		t.flows.tracks = append(t.flows.tracks, s)
		defer t.markIfSilent(e, s)
		return t.expectMedia(ctx, e, s)
	}
	offers, err := e.session.Publish(ctx, s.Track, s.Publish)
	return errors.Join(err, t.sendAll(e, offers))
}

// markIfSilent counts a "receives" step whose track the server has never sent, because it is muted, paused or unknown.
func (t *trial) markIfSilent(e *trialConn, s *transcript.Step) {
	sid, err := t.vars.Expand(s.Receives)
	switch {
	case err != nil || e.view.Expects(sid) || e.session.Packets(e.view.Stream(sid)) > 0:
	case s.T == 0:
		t.markUntried(s, "the step was not played, because the server does not offer the track to the client")
	default:
		t.markOptional(s)
	}
}

// expectMedia waits for new packets of a track, unless the track has meanwhile been muted, paused or unpublished.
func (t *trial) expectMedia(ctx context.Context, e *trialConn, s *transcript.Step) error {
	sid, err := t.vars.Expand(s.Receives)
	if err != nil {
		return err
	}
	packets := func() int { return e.session.Packets(e.view.Stream(sid)) }
	before, within := packets(), t.timeout(s, "media")
	for end := time.Now().Add(within); e.view.Expects(sid) && packets() == before && ctx.Err() == nil; {
		if time.Now().After(end) || e.over {
			got := fmt.Sprintf("no packets within %s", within)
			if e.view.Stream(sid) == "" {
				got = "the server has not negotiated the track"
			}
			t.missingKinds["media"] = true
			t.addFinding(s, Finding{Kind: transcript.Absent, Problem: NoMedia, Frame: "media", Want: "packets of track " + s.Receives, Got: got})
			break
		}
		t.receiveUntil(ctx, mediaPoll, func() bool { return false })
	}
	return nil
}

// expectState waits until the state of a participant or of the room matches a step. Servers differ in the
// intermediate states that they send, so only the absence of the expected state is a difference.
func (t *trial) expectState(ctx context.Context, e *trialConn, s *transcript.Step, want string) {
	within := t.timeout(s, want)
	isAbout := func(x *receivedFrame) bool { return x.State == want }
	found, skipped, holds := -1, false, false
	t.receiveUntil(ctx, within, func() bool {
		found = t.findMatch(e, s, 0)
		holds = found < 0 && t.hasState(e, s, want)
		skipped = holds || found < 0 && t.isSuperseded(e, s)
		return found >= 0 || skipped || e.over
	})
	if skipped {
		t.checked = holds
		return
	}
	if found < 0 {
		t.missingKinds[want] = true
		for i, x := range e.waiting {
			if isAbout(x) {
				found = i
			}
		}
	}
	if found < 0 {
		t.reportMissing(e, s, within)
		return
	}
	x := e.waiting[found]
	e.states[want] = x
	t.consumeFrame(e, s, found)
	e.waiting = slices.DeleteFunc(e.waiting, func(old *receivedFrame) bool { return isAbout(old) && old.n < x.n && !e.quirks.HangsUp(old.value) })
}
