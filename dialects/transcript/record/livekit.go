package record

import (
	"encoding/base64"
	"net/http"
	"strings"
	"sync"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// viewEncoding is the encoding of the connections that are recorded through an lkview.View.
const viewEncoding = "livekit"

// Verbatim makes a LiveKit recording keep every frame, for reading. Such a transcript cannot be replayed. Call it
// before anything is recorded.
func (r *Transcriber) Verbatim() { r.verbatim = true }

// usesViews reports whether LiveKit's messages are reduced to those of an lkview.View.
func (r *Transcriber) usesViews() bool { return r.codecs[viewEncoding] != nil && !r.verbatim }

// decodeQuery returns a request in whose query the binary values are replaced by their JSON form.
func (r *Transcriber) decodeQuery(req *http.Request) *http.Request {
	codec, ok := r.codecs[viewEncoding].(transcript.QueryCodec)
	if !ok || req == nil {
		return req
	}
	query := req.URL.Query()
	for key, values := range query {
		values[0] = codec.DecodeQuery(key, values[0])
	}
	req = req.Clone(req.Context())
	req.URL.RawQuery = query.Encode()
	return req
}

// viewFrame records a frame of a connection that has a view. It returns false if there is no view, or if the frame
// cannot be decoded.
func (r *Transcriber) viewFrame(who string, server, binary bool, data []byte) bool {
	if !r.usesViews() {
		return false
	}
	msg, err := transcript.DecodeJSON(data) // clients may also use protobuf's JSON form
	if binary {
		msg, _, err = r.decodeBinary(who, server, data)
	}
	steps, ok := r.applyToView(who, server, msg, err)
	for _, step := range steps {
		r.add(server && step.Do != "ignore", step, func(g *generalizer, s *transcript.Step) bool {
			if s.Receives != "" {
				s.Receives = g.clientText([]string{"sid"}, s.Receives)
			}
			msg, set := s.Msg.V, s.Msg.Set
			s.Msg = transcript.Value{}
			return !set || g.fillMessageStep(s, server, msg)
		})
	}
	return ok
}

// applyToView returns the steps for a message. Their values are not yet replaced by placeholders.
func (r *Transcriber) applyToView(who string, server bool, msg any, decodeErr error) (steps []transcript.Step, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	view := r.d.client(who).view
	if view == nil || decodeErr != nil {
		return nil, false
	}
	left := view.Left
	if server {
		steps = r.d.receivedSteps(who, view.Receive(msg))
	} else {
		steps = sentSteps(who, view, msg)
	}
	for _, sid := range view.Started() {
		steps = append(steps, transcript.Step{Who: who, Do: "media", Receives: sid})
	}
	if view.Left && !left {
		r.d.leaving.put(view.Self, struct{}{})
		steps = append(steps, transcript.Step{Who: who, Do: "ignore"})
	}
	return steps, true
}

// receivedSteps returns the steps that expect a view's messages. It omits the states through which a participant
// passes between its leave and its removal.
func (g *generalizer) receivedSteps(who string, messages []any) (steps []transcript.Step) {
	for _, msg := range messages {
		name, body := lkview.Split(msg)
		if _, leaving := g.leaving.get(lkview.Text(body, "sid")); leaving && name == "participant" && lkview.Text(body, "state") == "" {
			continue
		}
		steps = append(steps, transcript.Step{Who: who, Dir: "<", Free: true, Msg: transcript.Value{Set: true, V: msg}})
	}
	return steps
}

func sentSteps(who string, view *lkview.View, msg any) (steps []transcript.Step) {
	changes, request := view.Send(msg)
	if request {
		steps = append(steps, transcript.Step{Who: who, Dir: ">", Encoding: viewEncoding, Msg: transcript.Value{Set: true, V: msg}})
	}
	for _, c := range changes {
		step := transcript.Step{Who: who, Do: "media", Publish: c.Kind, Track: c.CID}
		if c.Kind == "" {
			step.Publish = "nothing"
		}
		steps = append(steps, step)
	}
	return steps
}

// hasLeft reports whether leave was sent on a connection. It is then a race which side closes first.
func (r *Transcriber) hasLeft(who string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	view := r.d.client(who).view
	return view != nil && view.Left
}

// declareToken declares a variable for the access token of a request, so that a replay signs one with the same
// claims. A token that the server has refused stays an ordinary secret, which a replay's server refuses too.
func (g *generalizer) declareToken(req *http.Request, status int) {
	token, ok := strings.CutPrefix(req.Header.Get("Authorization"), "Bearer ")
	if !ok {
		token = req.URL.Query().Get("access_token")
	}
	if g.meeting != nil && g.meeting.current.Companion {
		g.trackCompanionToken(g.meeting.current, token)
	}
	claims := claimsOf(token)
	if _, known := g.known.get(transcript.KeyOf(token)); known || claims == nil || status == http.StatusUnauthorized {
		return
	}
	template := transcript.Value{Set: true, V: g.clientTemplate(nil, claims)}
	name := g.newVarName("token")
	g.known.put(transcript.KeyOf(token), variable{name: name, secret: true})
	g.before = append(g.before, transcript.Step{Do: "token", As: name, Msg: template})
}

// trackCompanionToken lets a companion reconnect with its previous token. A replay can neither capture nor sign a refreshed one.
func (g *generalizer) trackCompanionToken(c *Client, token string) {
	var known bool
	if c.token, known = g.known.get(transcript.KeyOf(token)); !known && c.Resumes != nil {
		c.token = c.Resumes.token
		g.known.put(transcript.KeyOf(token), c.token)
	}
}

// claimsOf returns the claims of a JWT without its issuer and times, or nil if the text is no JWT.
func claimsOf(token string) map[string]any {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return nil
	}
	v, err := transcript.DecodeJSON(payload)
	if err != nil || transcript.HasReservedKey(v) {
		return nil
	}
	claims, _ := v.(map[string]any)
	for _, name := range []string{"iss", "iat", "nbf", "exp"} {
		delete(claims, name)
	}
	return claims
}

// joinRequestText returns the template for a join request in JSON form. ok is false for other values of a query.
func (g *generalizer) joinRequestText(key, value string) (text string, ok bool) {
	v, err := transcript.DecodeJSON([]byte(value))
	if _, isObject := v.(map[string]any); key != "join_request" || err != nil || !isObject || transcript.HasReservedKey(v) {
		return "", false
	}
	return transcript.Stringify(inlineMatchers(g.clientTemplate(nil, v))), true
}

// inlineMatchers converts the $ref and $json values of a template into strings, so that its JSON text is a template
// too.
func inlineMatchers(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = inlineMatchers(v[i])
		}
	case map[string]any:
		if name, ok := v["$ref"].(string); ok {
			return "${" + name + "}"
		}
		if inner, ok := v["$json"]; ok {
			return transcript.Stringify(inlineMatchers(inner))
		}
		for k := range v {
			v[k] = inlineMatchers(v[k])
		}
	}
	return v
}

// maxCallDelay bounds how long a server's frame waits for the RoomService calls in progress.
const maxCallDelay = 2 * time.Second

// pendingCalls holds the RoomService calls and WebSocket handshakes in progress. A server notifies clients before it
// responds to a call, but the call must precede those frames in the transcript.
type pendingCalls struct{ all sync.Map } // keys are channels that close when their call is recorded

// start registers a call and returns the function that ends it, which may be called again.
func (p *pendingCalls) start() (end func()) {
	done := make(chan struct{})
	p.all.Store(done, nil)
	return sync.OnceFunc(func() {
		p.all.Delete(done)
		close(done)
	})
}

func (p *pendingCalls) wait() {
	limit := time.After(maxCallDelay)
	for key := range p.all.Range {
		done, _ := key.(chan struct{})
		select {
		case <-done:
		case <-limit:
			return
		}
	}
}
