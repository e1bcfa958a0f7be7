package replay

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/transport"
)

const (
	tryTimeout       = 15 * time.Second // for a frame whose step has no "within"
	shortTimeout     = time.Second      // for a message type that was missing before, or for a better match than a differing frame
	minRelevantPause = 2 * time.Second  // shorter recorded pauses are assumed not to matter
)

// Options configures Try.
type Options struct {
	// Values sets the variables that "fresh" and "secret" steps declare. A "fresh" variable without a value is
	// generated. For a meeting, "account:NAME" is the password or the session cookie of an account.
	Values map[string]string
	// Strict also counts harmless extra frames and fields, and changes in the order of unrelated frames, as differences.
	Strict bool
	// Pace plays each action at its recorded time. By default a pause is kept only if the server refused the request that
	// followed it, or while a clock of a meeting is running.
	Pace bool
	// FailFast stops the replay at the first difference that is neither minor nor accepted.
	FailFast bool
	// Accept returns the reason why a difference is intended, or ""; may be nil. See Finding.Accepted.
	Accept func(f *Finding) (reason string)
	// Compared is set if the report will be compared with another server's, which may share its differences. A difference
	// then neither shortens the later waits nor stops the replay, even with FailFast.
	Compared bool
	// Codecs holds the encodings of binary messages, by name.
	Codecs map[string]transcript.Codec
	// Framer delimits the messages on plain TCP connections; nil if the dialect has no TCP transport.
	Framer dialects.Framer
	// TCP is the destination of plain TCP connections; nil means the script's world.
	TCP World
	// Sign returns an access token with the claims of a "token" step; nil if there is no API key.
	Sign func(claims map[string]any) (string, error)
	// Progress receives a line of text at intervals while a step is waiting; may be nil.
	Progress func(text string)
	// Nodes holds further nodes of the world's cluster. The clients connect to the world and to these in turn.
	Nodes []World
	// Admin creates the room of a meeting with its passwords and links, unless Values names a room; may be nil.
	Admin Admin
	// Webhooks lets the server report the room that Admin creates to its webhook receivers.
	Webhooks bool
	// Checked skips Script.Check, for a caller that has called it and plays the script many times.
	Checked bool
	// Logins is shared by the replays of a suite, so that they try a wrong password only once; may be nil.
	Logins *Logins

	keep          bool // store received messages for Learn
	stopAtRefusal bool // stop at the first refusal or failed peer connection

	mayRestart bool   // stop if the room needs another type; see WithRoomType
	roomType   string // the type that Spreed clients ask for; empty: the server's
}

// trial plays a script to its end and collects all differences.
type trial struct {
	player
	quirks       *quirks.Dialect
	report       *Report
	trialConns   map[string]*trialConn
	inbox        chan event
	quit         chan struct{}
	at           int             // index of the current step
	missingKinds map[string]bool // message types that were missing earlier

	unread     *trialConn // the last client to send, if the server may not have read its message yet
	negotiated float64    // recorded time of the last SDP that a client sent; 0 if none
	acted      float64    // recorded time of the last action of a client; 0 if none

	dueMedia      map[string]int    // the line before which the wait for a Gap has timed out, by its name
	mediaDown     bool              // a peer connection did not connect in time
	tornDown      float64           // recorded time of the last step that closed peer connections
	teardownStart time.Time         // when the last series of such steps started
	secrets       map[string]string // variable names, by value
	checked       bool              // the current step has been compared, or counted as untried or optional

	halted bool               // the remaining steps are not played
	cancel context.CancelFunc // ends the waits of the current step

	roster roster
	flows  flowWatch
	timing timing

	noticeSenders map[string]bool // by transcript.KeyOf their IDs; nil unless the script had outdated notices

	meeting     *meeting                // nil unless the script is that of a meeting
	refusedJoin bool                    // the server has refused a client that is not in the room yet
	cleanups    []func(context.Context) // undo the preparation of a meeting
	ranking     *ranking

	slow      *time.Timer // fires when progress is to be reported
	stepStart time.Time
}

// Try plays a script in a world. Unlike Play it continues after a difference, and reports all missing, changed,
// reordered, late and additional frames.
func Try(ctx context.Context, s *transcript.Script, w World, o Options) *Report {
	begin := time.Now()
	t := &trial{
		player: *newPlayer(s, w), quirks: quirks.Of(s.Dialect), report: &Report{Script: s},
		trialConns: map[string]*trialConn{}, inbox: make(chan event, transport.MaxQueuedFrames), quit: make(chan struct{}), missingKinds: map[string]bool{},
		dueMedia: map[string]int{}, secrets: map[string]string{}, ranking: newRanking(s),
		roster: roster{known: map[string]bool{}}, flows: flowWatch{excused: map[string]time.Time{}},
	}
	o.Values = s.ResolveAliases(o.Values)
	t.Options, t.slow = o, time.NewTimer(firstProgress)
	t.report.vars = t.vars
	if o.keep {
		t.report.heard, t.report.heardAt = map[int][]any{}, map[int]time.Time{}
	}
	t.fetched = func(s *transcript.Step, body any) {
		t.report.storeReceived(s, body)
		t.noteIssued(s.Who, body)
	}
	defer func() {
		t.slow.Stop()
		t.finishTiming()
		close(t.quit)
		t.closeAll()
		for _, cleanup := range slices.Backward(t.cleanups) {
			cleanup(context.WithoutCancel(ctx))
		}
		t.finishReport()
		t.report.Took = time.Since(begin)
	}()
	if t.report.Err = t.prepare(ctx); t.report.Err == nil {
		t.report.Err = t.playSteps(ctx)
	}
	return t.report
}

// playSteps returns an error if the trial was aborted.
func (t *trial) playSteps(parent context.Context) error {
	var ctx context.Context
	ctx, t.cancel = context.WithCancel(parent)
	defer t.cancel()
	for t.at = range t.script.Steps {
		found := len(t.report.Findings)
		err := t.step(ctx, &t.script.Steps[t.at])
		t.dropInterrupted(parent, found)
		switch {
		case t.halted:
			t.markRemaining()
			return parent.Err()
		case err != nil:
			t.markRemaining()
			return err
		}
		if t.report.stopped = t.stopsEarly(); t.report.stopped {
			t.markRemaining()
			for _, e := range t.trialConns {
				if e.hungUp {
					t.reportClose(e)
				}
			}
			t.reportMedia()
			return nil
		}
	}
	t.finishTrial(ctx)
	return parent.Err()
}

func (t *trial) prepare(ctx context.Context) error {
	if !t.Checked {
		if err := t.script.Check(); err != nil {
			return err
		}
	}
	t.upgradeSteps()
	if err := t.prepareMeeting(ctx); err != nil {
		return err
	}
	return t.checkNeeds()
}

// stopsEarly reports whether the remaining steps are pointless. In a meeting, each of them would miss a refused client.
func (t *trial) stopsEarly() bool {
	lacksClient := t.meeting != nil && t.report.stopped && t.refusedJoin
	return lacksClient || t.report.neededType != "" || t.stopAtRefusal && (t.report.stopped || t.mediaDown)
}

// finishTrial reports the differences that no step has found.
func (t *trial) finishTrial(ctx context.Context) {
	t.at = len(t.script.Steps)
	t.startStep()
	t.receiveUntil(ctx, finalWait, func() bool { return false })
	t.finishMedia(ctx)
	for _, who := range slices.Sorted(maps.Keys(t.trialConns)) {
		t.reportClose(t.trialConns[who])
		t.reportRemaining(t.trialConns[who])
	}
	t.reportMedia()
	t.reportExtraParticipants()
}

// declare sets a variable to its value from the options, or to a generated one.
func (t *trial) declare(s *transcript.Step) {
	value, ok := t.Values[s.As]
	switch {
	case ok && s.Do == "secret":
		t.secrets[value] = s.As
	case ok:
	case s.Do == "let":
		value = s.Like
	case s.Do == "fresh":
		value = transcript.UniqueLike(s.Like)
		t.report.generated = append(t.report.generated, s)
	case t.meeting != nil: // it lists the secrets that matter as needs
		value = s.As
	default:
		value = s.As
		t.report.Unset = append(t.report.Unset, s.As)
	}
	t.vars[s.As] = value
	if t.meeting != nil && s.As == transcript.RoomVariable {
		t.declareSpreedRoom(value)
	}
}

// step plays one step. An error aborts the trial.
func (t *trial) step(ctx context.Context, s *transcript.Step) error {
	t.keepPace(ctx, s)
	t.startStep()
	t.pace(ctx, s)
	t.takeTurns(ctx, s)
	t.timeStep(s)
	defer t.timeAction(s)
	t.noteRequest(ctx, s)
	t.checked = s.Dir != "<"
	defer t.markIfUnchecked(ctx, s)
	if t.meetingStep(ctx, s) {
		return ctx.Err()
	}
	switch transcript.StepKind(s) {
	case "fresh", "let", "secret":
		t.declare(s)
	case "token":
		return t.declareToken(s)
	case "wait":
		if s.T == 0 || t.pauseMatters() {
			t.receiveUntil(ctx, time.Duration(s.For), func() bool { return false })
		}
	case "dial":
		return t.open(ctx, s)
	case "http", "node":
		t.recordResult(s, stepFuncs()[transcript.StepKind(s)](&t.player, ctx, s))
	default:
		e := t.trialConns[s.Who]
		if e == nil || !e.canPlay(s) {
			t.skipWithoutConnection(e, s)
			return nil
		}
		t.connStep(ctx, e, s)
	}
	return ctx.Err()
}

// connStep plays a step that uses an open connection.
func (t *trial) connStep(ctx context.Context, e *trialConn, s *transcript.Step) {
	switch transcript.StepKind(s) {
	case "hear":
		for _, one := range splitAnyOrder(s) {
			t.expectFrame(ctx, e, &one)
		}
	case "nothing":
		t.expectNothing(ctx, e, s)
	case "closed":
		t.closed(ctx, e, s)
		t.endSession(e)
	case "close":
		t.closeConn(ctx, e, s)
		t.endSession(e)
	case "answer":
		e.replies = append(e.replies, *s)
	case "ignore":
		if s.Msg.Set {
			e.ignorePatterns = append(e.ignorePatterns, s.Msg.V)
		} else {
			e.c.ignored = true
		}
	default: // send, stall, media
		e.hasSent = e.hasSent || transcript.StepKind(s) == "send"
		t.noteOffer(e, s.Msg.V)
		if e.view != nil && s.Do != "stall" {
			t.recordResult(s, t.viewStep(ctx, e, s))
			return
		}
		t.recordResult(s, stepFuncs()[transcript.StepKind(s)](&t.player, ctx, s))
	}
}

// recordResult converts the error of a step that the player executed into a finding.
func (t *trial) recordResult(s *transcript.Step, err error) {
	if err == nil {
		return
	}
	if errors.Is(err, transcript.ErrUndefined) {
		t.markUntried(s, err.Error())
		return
	}
	f := Finding{Kind: transcript.Changed, Frame: stepTitle(s), Got: err.Error()}
	if failure, ok := errors.AsType[*Failure](err); ok {
		f.Got, f.Differences = failure.What, failure.Differences
		if len(f.Differences) > 0 {
			f.Kind, f.Minor = classifyDiffs(f.Differences)
		}
		if failure.refused {
			t.suggestPrefix(s, failure.status)
			f.Problem, f.Minor = Refused, false
			f.Got = strings.Join(append([]string{f.Got}, failure.Frames...), " ")
		}
		f.frames = failure.received
	}
	t.addFinding(s, f)
}

// stepTitle returns the name under which a step other than a message is reported.
func stepTitle(s *transcript.Step) string {
	switch transcript.StepKind(s) {
	case "http":
		return cmp.Or(s.Method, "GET") + " " + s.Path
	case "dial":
		return "dial " + s.Path
	}
	return transcript.StepKind(s)
}

// open dials and starts a goroutine that forwards the connection's frames to the inbox.
func (t *trial) open(ctx context.Context, s *transcript.Step) error {
	err := t.dial(ctx, s)
	c := t.conns[s.Who]
	if c == nil || c.Over {
		firstDialFailed := err != nil && t.report.isEmpty()
		if firstDialFailed && (unreachable(err) || s.Transport == transcript.OverTCP) {
			return err
		}
		t.recordResult(s, err)
		return ctx.Err()
	}
	t.recordResult(s, err)
	e := &trialConn{who: s.Who, c: c, lines: map[string]*receivedFrame{}, states: map[string]*receivedFrame{}, contents: map[string]bool{}, dialled: s}
	if e.quirks = t.quirksOf(s.Who); t.meeting != nil {
		t.attachToMeeting(e)
	}
	if s.Encoding != "" {
		if err := t.attachSession(e); err != nil {
			return err
		}
	}
	if old := t.trialConns[s.Who]; old != nil {
		t.reportRemaining(old)
	}
	t.trialConns[s.Who] = e
	go t.forwardFrames(e)
	return ctx.Err()
}

// forwardFrames passes a connection's frames to the inbox. It ends with the connection, or with the trial.
func (t *trial) forwardFrames(e *trialConn) {
	for f := range e.c.Frames {
		select {
		case t.inbox <- event{e: e, f: f, open: true}:
		case <-t.quit:
			return
		}
	}
	select {
	case t.inbox <- event{e: e}:
	case <-t.quit:
	}
}

// isEmpty reports whether the report has no findings and no skipped steps yet.
func (r *Report) isEmpty() bool { return len(r.Findings) == 0 && len(r.Untried)+len(r.Optional) == 0 }

// unreachable reports whether a dial failed without any HTTP response.
func unreachable(err error) bool { return strings.Contains(err.Error(), "status 0") }

// pauseMatters reports whether a recorded pause must be kept: the next request was refused, possibly because of
// the pause.
func (t *trial) pauseMatters() bool {
	steps := t.script.Steps[t.at+1:]
	if len(steps) == 0 || time.Duration(t.script.Steps[t.at].For) < minRelevantPause {
		return false
	}
	next := &steps[0]
	if next.Expect != nil {
		return next.Expect.Status >= 400
	}
	for i := range steps[:min(lookahead, len(steps))] {
		if s := &steps[i]; s.Who == next.Who && s != next {
			return transcript.StepKind(s) == "closed" || transcript.StepKind(s) == "hear" && quirks.Refuses(s.Msg.V)
		}
	}
	return false
}

// redial reopens a connection on which nothing was sent yet, to get a new ID that may sort as it did in the
// recording.
func (t *trial) redial(ctx context.Context, e *trialConn) *trialConn {
	e.c.CloseAndDrain(websocket.CloseNormalClosure)
	t.receiveUntil(ctx, transport.CloseTimeout, func() bool { return e.over })
	e.waiting = nil
	if t.open(ctx, e.dialled) != nil || t.trialConns[e.who] == e {
		return nil
	}
	fresh := t.trialConns[e.who]
	fresh.ignorePatterns, fresh.replies = e.ignorePatterns, e.replies
	return fresh
}

// closeConn closes a connection and reports its unconsumed frames.
func (t *trial) closeConn(ctx context.Context, e *trialConn, s *transcript.Step) {
	t.endCallsOnUnload(e)
	msg := websocket.FormatCloseMessage(cmp.Or(s.Code, websocket.CloseNormalClosure), "")
	if s.Abrupt && t.meeting != nil {
		e.c.Drop()
	} else if s.Abrupt || e.c.Socket.WriteControl(websocket.CloseMessage, msg, time.Now().Add(transport.WriteTimeout)) != nil {
		_ = e.c.Socket.Close()
	}
	t.receiveUntil(ctx, transport.CloseTimeout, func() bool { return e.over })
	_ = e.c.Socket.Close()
	t.receiveUntil(ctx, transport.CloseTimeout, func() bool { return e.over })
	e.c.Over = true
	t.reportRemaining(e)
}
