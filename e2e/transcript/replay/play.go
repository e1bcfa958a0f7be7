// Package replay plays transcripts against a server, in memory on virtual time or over the network.
//
// Play is for testing a server: frames must arrive in the script's order, and the first difference stops the run.
// Try is for comparing servers: it continues after a difference and reports all of them. Learn finds the parts of a
// recorded script that vary between runs.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
)

const (
	defaultWithin    = 5 * time.Second        // the default of "within"
	defaultQuietTime = time.Second            // the default of "for" in "nothing"
	finalWait        = 200 * time.Millisecond // wait after the last step, to detect unexpected frames
	requestTimeout   = 30 * time.Second       // for an HTTP request
)

// player plays one script, in one goroutine.
type player struct {
	world  World
	script *transcript.Script
	vars   transcript.Vars
	conns  map[string]*conn
	nodes  map[string]int // of each client: 0 for world, else 1 + the index in Nodes
	Options
	// fetched receives the body of each HTTP response; may be nil
	fetched func(s *transcript.Step, body any)
}

func newPlayer(s *transcript.Script, w World) *player {
	return &player{world: w, script: s, vars: transcript.Vars{"server": w.Base().Host}, conns: map[string]*conn{}, nodes: map[string]int{}}
}

// A stepFunc executes one kind of step.
type stepFunc func(p *player, ctx context.Context, s *transcript.Step) error

func stepFuncs() map[string]stepFunc {
	return map[string]stepFunc{
		"dial": (*player).dial, "close": (*player).close, "closed": (*player).closed,
		"send": (*player).send, "hear": (*player).expectFrames, "nothing": (*player).nothing,
		"ignore": (*player).ignore, "stall": (*player).stall,
		"http": (*player).http, "wait": (*player).wait,
		"media": (*player).media, "node": (*player).node,
	}
}

// Play plays the script in the world and closes all its connections. The error is a *Failure if a step's result
// differs from the script.
//
// Play delegates recorded scripts to Try, because their frames have no strict order.
func Play(ctx context.Context, s *transcript.Script, w World) error {
	if isRecorded(s) {
		return Try(ctx, s, w, Options{}).Failure()
	}
	p := newPlayer(s, w)
	defer p.closeAll()
	if err := cmp.Or(s.Check(), p.checkNeeds()); err != nil {
		return err
	}
	table := stepFuncs()
	for i := range s.Steps {
		step := &s.Steps[i]
		if err := table[transcript.StepKind(step)](p, ctx, step); err != nil {
			return p.withLocation(err, step)
		}
	}
	return p.finish(ctx)
}

// isRecorded reports whether a script has steps that only Try plays.
func isRecorded(s *transcript.Script) bool {
	return slices.ContainsFunc(s.Steps, func(s transcript.Step) bool {
		k := transcript.StepKind(&s)
		isRecorderStep := k == "fresh" || k == "let" || k == "secret" || k == "token" || k == "answer" || k == "ignore" && s.Msg.Set
		return s.Free || s.Encoding != "" || isRecorderStep
	})
}

// checkNeeds rejects a script that needs a capability which the world lacks.
func (p *player) checkNeeds() error {
	for _, need := range p.script.Needs {
		ok := false
		switch need {
		case "media":
			_, ok = p.world.(Stage)
		case "nodes":
			_, ok = p.world.(Cluster)
		}
		if !ok {
			return &Failure{Title: p.script.Title, Line: 1, What: fmt.Sprintf("the transcript needs %q, which this environment does not provide", need)}
		}
	}
	return checkComplete(p.script)
}

// withLocation adds the step and the connection's recent frames to a failure.
func (p *player) withLocation(err error, s *transcript.Step) error {
	f, ok := errors.AsType[*Failure](err)
	if !ok {
		f = failf("%v", err)
	}
	f.Title, f.Line, f.Who = p.script.Title, s.Line, s.Who
	if c := p.conns[s.Who]; c != nil {
		if f.Frames == nil {
			f.Frames = slices.Clone(c.log)
		}
		if !c.Over && f.Waiting == nil {
			f.Waiting = c.CloseAndDrain(0)
		}
	}
	return f
}

// closeAll closes the open connections.
func (p *player) closeAll() {
	for _, c := range p.conns {
		if !c.Over {
			c.CloseAndDrain(websocket.CloseGoingAway)
		}
	}
}

// finish fails if a connection has received a frame or a close that no step expects.
func (p *player) finish(ctx context.Context) error {
	if err := sleep(ctx, finalWait); err != nil {
		return err
	}
	for _, who := range slices.Sorted(maps.Keys(p.conns)) {
		c := p.conns[who]
		if c.Over || c.ignored {
			continue
		}
		select {
		case f, ok := <-c.Frames:
			what := failf("received more frames than the transcript expects")
			if ok {
				what.Waiting = append([]string{"< " + f.String()}, c.CloseAndDrain(0)...)
			} else {
				code, reason := c.CloseCode()
				what = failf("unexpected close by the server, code %d %q", code, reason)
			}
			return p.withLocation(what, &transcript.Step{Who: who})
		default:
		}
	}
	return nil
}

// orDefault returns a step's duration, or otherwise if the step has none.
func orDefault(d transcript.Duration, otherwise time.Duration) time.Duration {
	return cmp.Or(time.Duration(d), otherwise)
}

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// conn returns the open connection of a step.
func (p *player) conn(s *transcript.Step) (*conn, error) {
	c := p.conns[s.Who]
	if c == nil || c.Over {
		return nil, failf("the client has no open connection")
	}
	return c, nil
}

// target returns the URL and header of a request.
func (p *player) target(s *transcript.Step, scheme string) (*url.URL, http.Header, error) {
	path, err := p.vars.Expand(s.Path)
	if err != nil {
		return nil, nil, err
	}
	u, err := url.ParseRequestURI(path)
	if err != nil {
		return nil, nil, failf("invalid path: %v", err)
	}
	base := p.nodeOf(s).Base()
	u.Scheme, u.Host = scheme, base.Host
	if prefix := strings.TrimSuffix(base.Path, "/"); prefix != "" {
		u.Path = prefix + u.Path
		u.RawPath = ""
	}
	query := u.Query()
	for k, v := range s.Query {
		text, err := p.queryValue(k, v)
		if err != nil {
			return nil, nil, err
		}
		query.Set(k, text)
	}
	u.RawQuery = query.Encode()
	header := http.Header{}
	for k, v := range s.Headers {
		text, err := p.vars.Expand(v)
		if err != nil {
			return nil, nil, err
		}
		if k == "Cookie" && p.script.Dialect == transcript.Meeting {
			text = withBothNames(text)
		}
		header.Set(k, text)
	}
	if s.Host != "" {
		header.Set("Host", s.Host)
	}
	dialects.MarkAsTest(header)
	return u, header, nil
}

func (p *player) dial(ctx context.Context, s *transcript.Step) error {
	if c := p.conns[s.Who]; c != nil && !c.Over {
		return failf("dial: the client is already connected")
	}
	if s.Transport == transcript.OverTCP {
		return p.dialTCP(ctx, s)
	}
	return p.dialWebSocket(ctx, s)
}

func (p *player) dialWebSocket(ctx context.Context, s *transcript.Step) error {
	u, header, err := p.target(s, "ws")
	if err != nil {
		return err
	}
	offered := make([]string, len(s.Subprotocols))
	for i, text := range s.Subprotocols { // they may hold a ticket
		if offered[i], err = p.vars.Expand(text); err != nil {
			return err
		}
	}
	c, status, err := transport.Connect(ctx, p.nodeOf(s), websocket.Dialer{Subprotocols: offered}, u.String(), header)
	if c != nil {
		p.conns[s.Who] = &conn{Conn: c, encoding: s.Encoding}
		go c.Read()
	}
	if s.Expect != nil {
		if status != s.Expect.Status {
			return failf("dial: want status %d, got %d (%v)", s.Expect.Status, status, err)
		}
		return nil
	}
	if err != nil {
		return &Failure{What: fmt.Sprintf("dial: %v, status %d", err, status), refused: true, status: status}
	}
	got := c.WebSocket.Subprotocol()
	unexpected := s.Protocol != "" && got != s.Protocol
	notOffered := s.Protocol == "" && len(offered) > 0 && !slices.Contains(offered, got)
	if unexpected || notOffered {
		return failf("dial: unexpected subprotocol %q; the client offered %q", got, s.Subprotocols)
	}
	return nil
}

func (p *player) close(_ context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	code := cmp.Or(s.Code, websocket.CloseNormalClosure)
	if s.Abrupt {
		code = 0
	}
	if unread := c.CloseAndDrain(code); len(unread) > 0 && !c.ignored {
		f := failf("received unexpected frames before closing")
		f.Waiting = unread
		return f
	}
	return nil
}

func (p *player) closed(ctx context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	within := time.NewTimer(orDefault(s.Within, defaultWithin))
	defer within.Stop()
	for {
		select {
		case f, ok := <-c.Frames:
			if ok && c.ignored {
				continue
			}
			if ok {
				c.logFrame("< " + f.String())
				return failf("want the connection closed, got a frame")
			}
			return p.checkClose(c, s)
		case <-within.C:
			return failf("want the connection closed, but it is still open after %s", orDefault(s.Within, defaultWithin))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (p *player) checkClose(c *conn, s *transcript.Step) error {
	c.CloseAndDrain(0)
	code, reason := c.CloseCode()
	if s.Code != 0 && s.Code != code {
		return failf("closed with code %d %q, want %d", code, reason, s.Code)
	}
	if s.Reason.Set {
		if diffs := transcript.Match(s.Reason.V, reason, p.vars, time.Now()); len(diffs) > 0 {
			return &Failure{What: "close reason does not match", Differences: diffs}
		}
	}
	return nil
}

func (p *player) send(_ context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	kind, data, err := p.payload(s)
	if err != nil {
		return err
	}
	for range max(1, s.Repeat) {
		if err := c.send(kind, data); err != nil {
			return err
		}
	}
	return nil
}

// render expands a message that the client who sends.
func (p *player) render(who string, msg any) (any, error) {
	return p.vars.Render(msg, func(w transcript.Wish) (string, error) { return p.makeSDP(who, w) })
}

// makeSDP creates the SDP for a $sdp value in a sent message.
func (p *player) makeSDP(who string, w transcript.Wish) (string, error) {
	offer := ""
	switch {
	case w.Type == "offer":
	case w.Of != "":
		v, err := p.vars.Get(w.Of)
		if err != nil {
			return "", err
		}
		offer = transcript.Stringify(v)
	default:
		if c := p.conns[who]; c != nil { // a client of an HTTP step may have no connection
			offer = c.offer
		}
		if offer == "" {
			return "", failf("cannot create an SDP answer: no offer was received")
		}
	}
	if stage, ok := p.world.(Stage); ok {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		return stage.Describe(ctx, who, w, offer)
	}
	if w.Type == "offer" {
		return w.Offer(), nil
	}
	return w.Answer(offer)
}

func (p *player) nothing(ctx context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	wait := time.NewTimer(orDefault(s.For, defaultQuietTime))
	defer wait.Stop()
	select {
	case f, ok := <-c.Frames:
		if !ok {
			code, reason := c.CloseCode()
			return failf("want nothing for %s, the connection was closed, code %d %q", orDefault(s.For, defaultQuietTime), code, reason)
		}
		c.logFrame("< " + f.String())
		return failf("want nothing for %s, got a frame", orDefault(s.For, defaultQuietTime))
	case <-wait.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *player) ignore(_ context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err == nil {
		c.ignored = true
	}
	return err
}

func (p *player) stall(_ context.Context, s *transcript.Step) error {
	c, err := p.conn(s)
	if err == nil {
		c.ignored = true
		c.Stall()
	}
	return err
}

func (p *player) wait(ctx context.Context, s *transcript.Step) error {
	return sleep(ctx, time.Duration(s.For))
}

func (p *player) media(ctx context.Context, s *transcript.Step) error {
	stage, ok := p.world.(Stage)
	if !ok {
		return failf(`media steps are unavailable: add "media" to "needs" in the header`)
	}
	ctx, cancel := context.WithTimeout(ctx, orDefault(s.Within, requestTimeout))
	defer cancel()
	return stage.Media(ctx, *s)
}

func (p *player) node(ctx context.Context, s *transcript.Step) error {
	cluster, ok := p.world.(Cluster)
	if !ok {
		return failf(`node steps are unavailable: add "nodes" to "needs" in the header`)
	}
	return cluster.Node(ctx, *s)
}

func (p *player) dialTCP(ctx context.Context, s *transcript.Step) error {
	w := p.TCP
	if w == nil {
		w = p.world
	}
	switch {
	case p.Framer == nil:
		return failf("dial: plain TCP is not supported for dialect %q", p.script.Dialect)
	case !transport.IsTCP(w):
		return failf("dial: this client uses plain TCP; specify the server's TCP port as tcp://HOST:PORT")
	}
	c, err := transport.ConnectTCP(ctx, w, &markingFramer{Framer: p.Framer})
	if err != nil {
		return failf("dial: %v", err)
	}
	p.conns[s.Who] = &conn{Conn: c}
	go c.Read()
	return nil
}
