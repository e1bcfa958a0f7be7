package replay

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

// A Measure names a time for which a client waits.
type Measure string

// The measures. They include the network, but not the pauses of a client.
const (
	// Join is the sum of a client's waits for the server, from its dial until it is in the room or the waiting room.
	Join Measure = "join"
	// FirstMedia runs from the SDP offer of a peer connection until its first packet. If the sender was not sending yet, it
	// starts with the sender.
	FirstMedia Measure = "first media"
	// Response runs from a request until its response, over HTTP or on the signalling connection.
	Response Measure = "response"
)

// A Sample is one measured time.
type Sample struct {
	Measure Measure
	Dialect string
	Took    time.Duration
}

// Timings holds the times that the server took for the clients of a replay.
type Timings struct {
	Samples []Sample
	// Behind is the longest time by which an action was later than recorded, for any reason. It is 0 without Options.Pace.
	Behind time.Duration
}

// A MediaTimer is a Stage that measures FirstMedia.
type MediaTimer interface {
	// FirstMedia returns the times of each client's peer connections that have received media.
	FirstMedia() map[string][]time.Duration
}

// timing holds the measurements in progress.
type timing struct {
	pacing
	clients map[*trialConn]*clientTiming
	started time.Time // when the current step was executed
	acted   float64   // the recorded time of the last action
	sent    float64   // the same, of the last request on a connection
}

type clientTiming struct {
	joining  bool
	waited   time.Duration // for the server, while joining
	since    time.Time     // the start of the current wait
	acted    float64       // the recorded time of the client's last action
	requests []openRequest
}

// An openRequest has not been answered yet.
type openRequest struct {
	response *transcript.Step
	sent     time.Time
}

// timeStep precedes the execution of a step.
func (t *trial) timeStep(*transcript.Step) { t.timing.started = time.Now() }

// timeAction follows the execution of a step, before any frame is handled.
func (t *trial) timeAction(s *transcript.Step) {
	e, m := t.trialConns[s.Who], &t.timing
	switch c := m.clients[e]; {
	case s.Do == "http" && t.report.Same(): // a request that has failed may have had no response
		t.addSample(Response, t.httpDialect(s), time.Since(m.started))
	case s.Do == "dial" && e != nil && e.dialled == s:
		if m.clients == nil {
			m.clients = map[*trialConn]*clientTiming{}
		}
		m.clients[e] = &clientTiming{joining: s.Resumes == "", waited: time.Since(m.started), since: time.Now(), acted: s.T}
	case s.Dir == ">" && s.Channel == "" && c != nil && !e.c.sentAt.Before(m.started):
		c.since, c.acted = e.c.sentAt, s.T
		if response := t.findResponseStep(e, s); response != nil {
			c.requests = append(c.requests[max(0, len(c.requests)-lookahead):], openRequest{response, e.c.sentAt})
		}
		m.sent = s.T
	}
	if isRecordedAction(s) {
		m.acted = s.T
	}
}

// findResponseStep returns the step that expects the response to the current step, or nil. Without a request ID, that is
// the client's next message, if no other action can have caused it.
func (t *trial) findResponseStep(e *trialConn, request *transcript.Step) (next *transcript.Step) {
	isAlone := request.T == 0 || t.timing.sent == 0 || request.T-t.timing.sent > overlapTime
	steps, sent := t.script.Steps[t.at+1:], resolve(request.Msg.V, t.vars)
	for i := range steps[:min(lookahead, len(steps))] {
		s := &steps[i]
		switch {
		case s.T-request.T > transientTime:
			return next
		case s.Dir != "<":
			isAlone = isAlone && isDeclaration(s)
		case s.Who != request.Who || !s.Msg.Set:
		case hasRequestID(sent, e.quirks.Frame(resolve(s.Msg.V, t.vars))), confirmsTrack(request, s):
			return s
		case isAlone && next == nil && s.T-request.T < mediaTime && respondsWithoutID(t.dialectOf(e), request, s):
			next = s
		}
	}
	return next
}

// isDeclaration reports whether a step has no effect on the server.
func isDeclaration(s *transcript.Step) bool { return s.Do == "ignore" || s.As != "" }

// hasRequestID reports whether a frame is a response with the ID of a request.
func hasRequestID(request any, f quirks.Frame) (found bool) {
	transcript.ForEachObject(request, func(m map[string]any) {
		for _, key := range []string{"id", "transactionID", "invokeID", "tid", "Iid"} {
			found = found || m[key] != nil && strings.HasSuffix(f.Kind, " "+transcript.Stringify(m[key]))
		}
	})
	return found && f.IsResponse()
}

// confirmsTrack reports whether a step expects the response to a LiveKit client's addTrack.
func confirmsTrack(request, s *transcript.Step) bool {
	added := objectAt(request.Msg.V, "addTrack")["cid"]
	return added != nil && transcript.Stringify(added) == transcript.Stringify(objectAt(s.Msg.V, "trackPublished")["cid"])
}

// respondsWithoutID reports whether a message can be the response to a request, in the dialects that have no request IDs.
func respondsWithoutID(dialect string, request, s *transcript.Step) bool {
	if dialect == "k3k" {
		return lkview.Text(s.Msg.V, "namespace") == lkview.Text(request.Msg.V, "namespace") || lkview.Text(request.Msg.V, "namespace") == "chat"
	}
	return dialect == "livekit"
}

// timeFrame ends the measurements that have waited for a frame.
func (t *trial) timeFrame(e *trialConn, x *receivedFrame) {
	c := t.timing.clients[e]
	if c == nil {
		return
	}
	isAnswered := func(r openRequest) bool { return !x.At.Before(r.sent) && !hasMajorDiff(t.compare(r.response, x)) }
	if i := slices.IndexFunc(c.requests, isAnswered); i >= 0 {
		t.addSample(Response, t.dialectOf(e), x.At.Sub(c.requests[i].sent))
		c.requests = slices.Delete(c.requests, i, i+1)
	}
	if !c.joining {
		return
	}
	if x.At.After(c.since) {
		c.waited, c.since = c.waited+x.At.Sub(c.since), x.At
	}
	c.joining = !t.showsRoom(e, x)
	isAdmitted := t.timing.acted-c.acted > mediaTime // the client has waited for another user
	if !c.joining && !isAdmitted {
		t.addSample(Join, t.dialectOf(e), c.waited)
	}
}

// showsRoom reports whether a frame is one that a client receives only in a room or its waiting room.
func (t *trial) showsRoom(e *trialConn, x *receivedFrame) bool {
	own, announced := e.quirks.Roster(x.value)
	switch t.dialectOf(e) {
	case "spreed": // a client has its ID before it joins
		return isWelcome(x.value)
	case "nkmedia": // so has a login
		return len(announced) > 0 || x.State != "" || len(own) > 0 && lkview.Text(objectAt(x.value, "data"), "sdp") != ""
	}
	return len(own) > 0 || x.State != "" || x.StartsWaiting() || x.Name == "snapshot"
}

func (t *trial) dialectOf(e *trialConn) string { return cmp.Or(e.dialled.Dialect, t.script.Dialect) }

// httpDialect returns the dialect of an HTTP request. In a meeting, only the path shows it.
func (t *trial) httpDialect(s *transcript.Step) string {
	if t.meeting == nil {
		return t.script.Dialect
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(s.Path, "/"), "/")
	if first == quirks.Lobby || slices.Contains(quirks.Names(), first) {
		return first
	}
	return "http"
}

func (t *trial) addSample(m Measure, dialect string, took time.Duration) {
	t.report.Timings.Samples = append(t.report.Timings.Samples, Sample{m, dialect, took})
}

// finishTiming adds the measurements of the stage.
func (t *trial) finishTiming() {
	timer, ok := t.world.(MediaTimer)
	if !ok {
		return
	}
	for who, times := range timer.FirstMedia() {
		if e := t.trialConns[who]; e != nil {
			for _, took := range times {
				t.addSample(FirstMedia, t.dialectOf(e), took)
			}
		}
	}
}
