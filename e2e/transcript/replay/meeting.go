package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/transport"
)

const (
	pollInterval      = 250 * time.Millisecond
	keepAliveInterval = 10 * time.Second
	silenceTime       = 500 * time.Millisecond // without audio, after which a client counts as silent
)

// screenSuffix ends the name of the participant that stands for another's screen in some dialects.
const screenSuffix = " (screen)"

// A MeetingStage is a Stage that identifies the senders of media, and has data channels. A meeting requires one.
type MeetingStage interface {
	Stage
	// Attach prepares a client, with the devices of the client resumes unless that is empty. receive gets the decoded
	// messages of its data channels, from any goroutine.
	Attach(who, resumes string, receive func(msg any))
	// SendData sends a JSON message on the data channel of a peer connection. It returns ErrNotOpen before that is open.
	SendData(who, peer string, message []byte) error
	// Received returns when a client last received another's audio, and how many of its videos have arrived since a time.
	Received(who, from string, since time.Time) (audio time.Time, videos int)
}

// ErrNotOpen is the error for a message on a data channel that is not open.
var ErrNotOpen = errors.New("the data channel is not open")

// meeting is the state that a trial has for the transcript of a meeting.
type meeting struct {
	stage     MeetingStage
	dialects  map[string]string          // by client
	quirks    map[string]*quirks.Dialect // by client
	said      map[string][]chatLine      // sent so far, by text
	chats     int                        // messages and notices received so far
	switching map[string]float64         // by "CLIENT/on" or "CLIENT/off": the recorded time until which its audio is not checked
	silences  map[string]audioSwitch     // by client
	unmutes   map[string]audioSwitch     // by Spreed client
	clocks    []*clock
	pausing   bool            // for a clock
	admitting bool            // the current step may admit a participant, and is not sent yet
	temporary bool            // the admin API has created the room
	departed  map[string]bool // by name
	acted     time.Time       // when a client last acted
	keptAlive time.Time
}

func newMeeting(s *transcript.Script, w World) (*meeting, error) {
	stage, ok := w.(MeetingStage)
	if !ok {
		return nil, errors.New("the transcript of a meeting needs clients with media: use package dragoman/e2e/transcript/media")
	}
	m := &meeting{
		stage: stage, dialects: map[string]string{}, quirks: map[string]*quirks.Dialect{},
		said: map[string][]chatLine{}, clocks: findClocks(s), switching: map[string]float64{},
		departed: map[string]bool{}, silences: map[string]audioSwitch{}, unmutes: map[string]audioSwitch{}, keptAlive: time.Now(),
	}
	for i := range s.Steps {
		if step := &s.Steps[i]; step.Do == "dial" {
			m.dialects[step.Who], m.quirks[step.Who] = step.Dialect, quirks.ForMeeting(step.Dialect)
		}
	}
	return m, nil
}

// isClient reports whether a participant may be a client of the meeting. The recording lacks one who joined while
// another was leaving. m may be nil.
func (m *meeting) isClient(state any) bool {
	name := strings.TrimSuffix(lkview.Text(state, "name"), screenSuffix)
	return m != nil && (name == "" || m.dialects[name] != "")
}

// markerKind returns the kind of notice that a participant's name shows, or "".
func markerKind(state any) string { return transcript.NoticeKind(lkview.Text(state, "name")) }

// quirksOf returns the rules for a client's messages.
func (t *trial) quirksOf(who string) *quirks.Dialect {
	if t.meeting != nil && t.meeting.quirks[who] != nil {
		return t.meeting.quirks[who]
	}
	return t.quirks
}

// attachToMeeting gives a new connection its view and its data channels.
func (t *trial) attachToMeeting(e *trialConn) {
	e.opened = time.Now()
	e.facts, e.polls = e.quirks.NewView(), map[string]*transcript.Step{}
	e.calls, e.yielded = map[string]transcript.Wish{}, map[string]bool{}
	e.received, e.streams = map[string]int{}, k3kStreams{}
	if old := t.trialConns[e.dialled.Resumes]; old != nil { // it is a race which side closes it
		old.replaced, old.leaving, e.calls = true, time.Now(), old.calls
	}
	t.meeting.stage.Attach(e.who, e.dialled.Resumes, func(msg any) {
		select {
		case t.inbox <- event{e: e, f: transport.Message{At: time.Now()}, open: true, data: msg}:
		case <-t.quit:
		}
	})
}

// queueFacts answers a frame if it offers media, and queues the messages that the client's view derives from it.
func (t *trial) queueFacts(ctx context.Context, e *trialConn, x *receivedFrame) {
	var err error
	answer := e.quirks.Answer(x.value, func(offer string) (sdp string) {
		sdp, err = t.meeting.stage.Describe(ctx, e.who, transcript.Wish{Type: "answer", Name: "received " + transcript.PeerID(offer)}, offer)
		return sdp
	})
	if answer != nil && err == nil { // the server may have closed the peer connection; the media steps find other failures
		t.sendUnscripted(e, answer)
	}
	for _, msg := range e.facts.Receive(x.value) {
		e.streams.noteState(msg)
		e.count++
		t.queueFrame(e, &receivedFrame{Message: x.Message, Frame: e.quirks.Frame(msg), n: e.count, value: msg, decoded: true})
	}
}

// sendUnscripted sends a message that a client sends by itself, in the encoding of the client's last step.
func (t *trial) sendUnscripted(e *trialConn, msg any) {
	e.facts.Send(msg)
	if kind, data, err := t.encode(e.who, e.encoding, msg); err == nil && !e.over {
		_ = e.c.send(kind, data) // a later step reports a broken connection
	}
}

// keepAlive sends the keep-alive requests that are due.
func (t *trial) keepAlive() {
	if t.meeting == nil || time.Since(t.meeting.keptAlive) < keepAliveInterval {
		return
	}
	t.meeting.keptAlive = time.Now()
	for _, e := range t.trialConns {
		if msg := e.facts.KeepAlive(); msg != nil {
			t.sendUnscripted(e, msg)
		}
	}
}

// await handles events until a condition holds, and reports whether it did in time. Meanwhile the client repeats its
// requests for state that the server does not announce.
func (t *trial) await(ctx context.Context, e *trialConn, within time.Duration, holds func() bool) bool {
	start := time.Now()
	for polled := start; !holds(); {
		if e.over || ctx.Err() != nil || time.Since(start) > within {
			return false
		}
		count := e.count
		t.receiveUntil(ctx, mediaPoll, func() bool { return e.count != count })
		if time.Since(polled) > pollInterval {
			polled = time.Now()
			t.repeatPolls(e)
		}
	}
	return true
}

// repeatPolls reads the chat's history only where the recorded client did. Later it has lines that the client never read.
func (t *trial) repeatPolls(e *trialConn) {
	for action, s := range e.polls {
		if !strings.HasSuffix(action, "msglog_get") || t.script.Steps[t.at].T-s.T < raceTime {
			t.sendUnscripted(e, t.preview(s))
		}
	}
}

// meetingStep plays a step that has its own meaning in a meeting, and reports whether it did.
func (t *trial) meetingStep(ctx context.Context, s *transcript.Step) bool {
	e := t.trialConns[s.Who]
	if t.meeting == nil || e == nil {
		return false
	}
	t.awaitLastStreams(ctx, e, s)
	switch {
	case e.replaced && (isMediaCheck(s) || s.Do == "closed"):
		t.markOptional(s)
	case isMediaCheck(s):
		t.expectFlows(ctx, e, s)
	case s.Do == "media" && e.view == nil: // peer connections outlive their WebSocket
		t.switchMedia(ctx, s)
	case s.Dir == "<" && s.Msg.Set && !e.c.Over:
		t.expectFact(ctx, e, s)
	case s.Channel != "":
		t.noteSent(e, s)
		t.recordResult(s, t.sendData(ctx, e, s))
		t.awaitChat(ctx, s)
	case s.Dir == ">":
		return t.prepareRequest(ctx, e, s)
	default:
		return false
	}
	return true
}

// prepareRequest reports whether a step's request must not be sent.
func (t *trial) prepareRequest(ctx context.Context, e *trialConn, s *transcript.Step) bool {
	if e.quirks.MayAdmit(s.Msg.V) { // a leak must not pass for a result of this request
		t.meeting.admitting = true
		t.flushBefore(ctx, s)
		t.meeting.admitting = false
	}
	t.noteSent(e, s)
	e.encoding = s.Encoding
	isPointless := t.yieldCall(ctx, e, s) || t.answersNobody(e, s)
	if isPointless {
		t.markOptional(s)
	}
	return isPointless
}

func (t *trial) noteSent(e *trialConn, s *transcript.Step) {
	msg := t.preview(s)
	e.facts.Send(msg)
	e.streams.noteRequest(msg)
	e.left = e.isLeave(msg)
	if e.quirks.IsPoll(msg) {
		e.polls[e.quirks.Action(msg)] = s
	}
	if text, private := e.quirks.Says(msg); text != "" {
		t.meeting.said[text] = append(t.meeting.said[text], chatLine{t.at, transcript.ParticipantOf(s.Who), private})
	}
}

// preview returns the message that a step sends, without its SDP.
func (t *trial) preview(s *transcript.Step) any {
	msg, err := t.vars.Render(s.Msg.V, func(transcript.Wish) (string, error) { return "", nil })
	if err != nil {
		return s.Msg.V
	}
	return msg
}

func (t *trial) sendData(ctx context.Context, e *trialConn, s *transcript.Step) error {
	msg, err := t.render(s.Who, s.Msg.V)
	if err != nil {
		return err
	}
	send := func() bool {
		err = t.meeting.stage.SendData(s.Who, s.Channel, []byte(transcript.Stringify(msg)))
		return !errors.Is(err, ErrNotOpen)
	}
	if send() {
		return err
	}
	if e.session != nil {
		offers, err := e.session.Publish(ctx, "", "nothing") // a LiveKit client without tracks connects for its first message
		if err = errors.Join(err, t.sendAll(e, offers)); err != nil {
			return err
		}
	}
	t.await(ctx, e, t.timeout(s, "media"), send)
	return err
}

func isMediaCheck(s *transcript.Step) bool { return len(s.Hears)+len(s.Sees)+len(s.Silent) > 0 }

// expectFlows waits until a client receives the media that a step lists, and none of the muted audio.
func (t *trial) expectFlows(ctx context.Context, e *trialConn, s *transcript.Step) {
	var wrong []Finding
	isReported := func(f Finding) bool { return t.missingKinds[s.Who+f.Want] }
	t.await(ctx, e, t.timeout(s, "media of "+s.Who), func() bool {
		t.answerCalls(ctx)
		wrong = slices.DeleteFunc(t.compareFlows(s), isReported)
		if len(wrong) > 0 {
			t.repeatEarlySubscriptions(e)
		}
		return len(wrong) == 0
	})
	for _, f := range wrong {
		t.missingKinds["media of "+s.Who], t.missingKinds[s.Who+f.Want] = true, true
		t.addFinding(s, f)
	}
}

func (t *trial) compareFlows(s *transcript.Step) (wrong []Finding) {
	m := t.meeting
	missing := func(what, from string) {
		want := fmt.Sprintf("the %s of %s", what, m.describe(from))
		f := Finding{Kind: transcript.Absent, Problem: NoMedia, Frame: "media", Want: want, Got: "no packets", about: from}
		t.explainNoMedia(&f, s.Who)
		wrong = append(wrong, f)
	}
	for _, from := range s.Hears {
		if audio, _ := m.stage.Received(s.Who, from, m.acted); audio.Before(m.acted) && !m.isSwitching(from+"/off", s) {
			missing("audio", from)
		}
	}
	for _, name := range s.Sees {
		from, screen := strings.CutSuffix(name, transcript.ScreenSuffix)
		_, videos := m.stage.Received(s.Who, from, m.acted)
		lacksScreen := videos == 0 || videos == 1 && slices.Contains(s.Sees, from)
		switch {
		case screen && lacksScreen:
			missing("screen", from)
		case videos == 0:
			missing("video", from)
		}
	}
	for _, from := range s.Silent {
		if audio, _ := m.stage.Received(s.Who, from, m.acted); time.Since(audio) < silenceTime && !m.isSwitching(from+"/on", s) {
			want := "no audio of " + m.describe(from) + ", who is muted"
			wrong = append(wrong, Finding{Kind: transcript.Additional, Problem: Leak, Frame: "media", Want: want, Got: "audio", about: from})
		}
	}
	return wrong
}

// explainNoMedia names a peer connection of the receiver or the sender that has not connected, if there is one.
func (t *trial) explainNoMedia(f *Finding, receiver string) {
	if m, ok := t.world.(Monitor); ok {
		for _, g := range m.Missing() {
			if g.Kind == "" && (g.Who == receiver || g.Who == f.about) {
				f.Got += "; a peer connection of " + g.Who + ": " + g.Reason
				f.lateCause = g.Reason
				return
			}
		}
	}
}
