package transcript

import (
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
	script *Script
	vars   vars
	conns  map[string]*conn
	codecs map[string]Codec
	framer dialects.Framer
	tcp    World
	// fetched receives the body of each HTTP response; may be nil
	fetched func(s *Step, body any)
}

func newPlayer(s *Script, w World) *player {
	return &player{world: w, script: s, vars: vars{"server": w.Base().Host}, conns: map[string]*conn{}}
}

// A stepFunc executes one kind of step.
type stepFunc func(p *player, ctx context.Context, s *Step) error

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
func Play(ctx context.Context, s *Script, w World) error {
	if s.recorded() {
		return Try(ctx, s, w, Options{}).Failure()
	}
	p := newPlayer(s, w)
	defer p.closeAll()
	if err := p.checkNeeds(); err != nil {
		return err
	}
	table := stepFuncs()
	for i := range s.Steps {
		step := &s.Steps[i]
		if err := table[step.kind()](p, ctx, step); err != nil {
			return p.withLocation(err, step)
		}
	}
	return p.finish(ctx)
}

// recorded reports whether a script has steps that only Try plays.
func (s *Script) recorded() bool {
	return slices.ContainsFunc(s.Steps, func(s Step) bool {
		k := s.kind()
		return s.Free || s.Encoding != "" || k == "fresh" || k == "secret" || k == "answer" || k == "ignore" && s.Msg.Set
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
	return nil
}

// withLocation adds the step and the connection's recent frames to a failure.
func (p *player) withLocation(err error, s *Step) error {
	f, ok := errors.AsType[*Failure](err)
	if !ok {
		f = failf("%v", err)
	}
	f.Title, f.Line, f.Who = p.script.Title, s.Line, s.Who
	if c := p.conns[s.Who]; c != nil {
		if f.Frames == nil {
			f.Frames = slices.Clone(c.log)
		}
		if !c.over && f.Waiting == nil {
			f.Waiting = c.closeAndDrain(0)
		}
	}
	return f
}

// closeAll closes the open connections.
func (p *player) closeAll() {
	for _, c := range p.conns {
		if !c.over {
			c.closeAndDrain(websocket.CloseGoingAway)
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
		if c.over || c.ignored {
			continue
		}
		select {
		case f, ok := <-c.frames:
			what := failf("received more frames than the transcript expects")
			if ok {
				what.Waiting = append([]string{"< " + f.String()}, c.closeAndDrain(0)...)
			} else {
				code, reason := c.closeCode()
				what = failf("unexpected close by the server, code %d %q", code, reason)
			}
			return p.withLocation(what, &Step{Who: who})
		default:
		}
	}
	return nil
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
func (p *player) conn(s *Step) (*conn, error) {
	c := p.conns[s.Who]
	if c == nil || c.over {
		return nil, failf("the client has no open connection")
	}
	return c, nil
}

// target returns the URL and header of a request.
func (p *player) target(s *Step, scheme string) (*url.URL, http.Header, error) {
	path, err := p.vars.expand(s.Path)
	if err != nil {
		return nil, nil, err
	}
	u, err := url.ParseRequestURI(path)
	if err != nil {
		return nil, nil, failf("invalid path: %v", err)
	}
	base := p.world.Base()
	u.Scheme, u.Host = scheme, base.Host
	if prefix := strings.TrimSuffix(base.Path, "/"); prefix != "" {
		u.Path = prefix + u.Path
		u.RawPath = ""
	}
	query := u.Query()
	for k, v := range s.Query {
		text, err := p.vars.expand(v)
		if err != nil {
			return nil, nil, err
		}
		query.Set(k, text)
	}
	u.RawQuery = query.Encode()
	header := http.Header{}
	for k, v := range s.Headers {
		text, err := p.vars.expand(v)
		if err != nil {
			return nil, nil, err
		}
		header.Set(k, text)
	}
	if s.Host != "" {
		header.Set("Host", s.Host)
	}
	return u, header, nil
}

func (p *player) dial(ctx context.Context, s *Step) error {
	if c := p.conns[s.Who]; c != nil && !c.over {
		return failf("dial: the client is already connected")
	}
	if s.Transport == overTCP {
		return p.dialTCP(ctx, s)
	}
	return p.dialWebSocket(ctx, s)
}

func (p *player) dialWebSocket(ctx context.Context, s *Step) error {
	u, header, err := p.target(s, "ws")
	if err != nil {
		return err
	}
	offered := make([]string, len(s.Subprotocols))
	for i, text := range s.Subprotocols { // they may hold a ticket
		if offered[i], err = p.vars.expand(text); err != nil {
			return err
		}
	}
	c, status, err := connect(ctx, p.world, websocket.Dialer{Subprotocols: offered}, u.String(), header)
	if c != nil {
		p.conns[s.Who] = c
		go c.read()
	}
	if s.Expect != nil {
		if status != s.Expect.Status {
			return failf("dial: want status %d, got %d (%v)", s.Expect.Status, status, err)
		}
		return nil
	}
	if err != nil {
		return failf("dial: %v, status %d", err, status)
	}
	got := c.web.Subprotocol()
	if s.Protocol != "" && got != s.Protocol || s.Protocol == "" && len(offered) > 0 && !slices.Contains(offered, got) {
		return failf("dial: unexpected subprotocol %q; the client offered %q", got, s.Subprotocols)
	}
	return nil
}

func (p *player) close(_ context.Context, s *Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	code := s.Code
	switch {
	case s.Abrupt:
		code = 0
	case code == 0:
		code = websocket.CloseNormalClosure
	}
	if unread := c.closeAndDrain(code); len(unread) > 0 && !c.ignored {
		f := failf("received unexpected frames before closing")
		f.Waiting = unread
		return f
	}
	return nil
}

func (p *player) closed(ctx context.Context, s *Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	within := time.NewTimer(s.Within.or(defaultWithin))
	defer within.Stop()
	for {
		select {
		case f, ok := <-c.frames:
			if ok && c.ignored {
				continue
			}
			if ok {
				c.logFrame("< " + f.String())
				return failf("want the connection closed, got a frame")
			}
			return p.checkClose(c, s)
		case <-within.C:
			return failf("want the connection closed, but it is still open after %s", s.Within.or(defaultWithin))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (p *player) checkClose(c *conn, s *Step) error {
	c.closeAndDrain(0)
	code, reason := c.closeCode()
	if s.Code != 0 && s.Code != code {
		return failf("closed with code %d %q, want %d", code, reason, s.Code)
	}
	if s.Reason.Set {
		if diffs := match(s.Reason.V, reason, p.vars, time.Now()); len(diffs) > 0 {
			return &Failure{What: "close reason does not match", Differences: diffs}
		}
	}
	return nil
}

func (p *player) send(_ context.Context, s *Step) error {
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

// coder returns the codec that encodes the step's message as a binary frame, if there is one.
func (p *player) coder(s *Step) (Codec, bool) {
	if c, ok := p.codecs[s.Encoding]; ok {
		return c, true
	}
	c, ok := p.world.(Coder)
	return c, ok
}

func (p *player) payload(s *Step) (kind int, data []byte, err error) {
	switch {
	case s.Msg.Set:
		v, err := p.render(s.Who, s.Msg.V)
		if err != nil {
			return 0, nil, err
		}
		if coder, ok := p.coder(s); ok {
			data, err = coder.Encode(s.Who, v)
			return websocket.BinaryMessage, data, err
		}
		if s.Encoding != "" {
			return 0, nil, failf("no codec for encoding %s", s.Encoding)
		}
		data, err = encode(v)
		return websocket.TextMessage, data, err
	case s.Text.Set:
		v, err := p.render(s.Who, s.Text.V)
		if err != nil {
			return 0, nil, err
		}
		return websocket.TextMessage, []byte(plain(v)), nil
	}
	return websocket.BinaryMessage, s.Binary, nil
}

// makeSDP creates the SDP for a $sdp value in a sent message.
func (p *player) makeSDP(who string, arg any) (any, error) {
	w, err := wishOf(arg)
	if err != nil {
		return nil, err
	}
	offer := ""
	switch {
	case w.Type == "offer":
	case w.Of != "":
		v, err := p.vars.get(w.Of)
		if err != nil {
			return nil, err
		}
		offer = plain(v)
	default:
		if offer = p.conns[who].offer; offer == "" {
			return nil, failf("cannot create an SDP answer: no offer was received")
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

func (p *player) nothing(ctx context.Context, s *Step) error {
	c, err := p.conn(s)
	if err != nil {
		return err
	}
	wait := time.NewTimer(s.For.or(defaultQuietTime))
	defer wait.Stop()
	select {
	case f, ok := <-c.frames:
		if !ok {
			code, reason := c.closeCode()
			return failf("want nothing for %s, the connection was closed, code %d %q", s.For.or(defaultQuietTime), code, reason)
		}
		c.logFrame("< " + f.String())
		return failf("want nothing for %s, got a frame", s.For.or(defaultQuietTime))
	case <-wait.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *player) ignore(_ context.Context, s *Step) error {
	c, err := p.conn(s)
	if err == nil {
		c.ignored = true
	}
	return err
}

func (p *player) stall(_ context.Context, s *Step) error {
	c, err := p.conn(s)
	if err == nil {
		c.ignored = true
		c.netConn.stall.Do(func() { close(c.netConn.stalled) })
	}
	return err
}

func (p *player) wait(ctx context.Context, s *Step) error { return sleep(ctx, time.Duration(s.For)) }

func (p *player) media(ctx context.Context, s *Step) error {
	stage, ok := p.world.(Stage)
	if !ok {
		return failf(`media steps are unavailable: add "media" to "needs" in the header`)
	}
	ctx, cancel := context.WithTimeout(ctx, s.Within.or(requestTimeout))
	defer cancel()
	return stage.Media(ctx, *s)
}

func (p *player) node(ctx context.Context, s *Step) error {
	cluster, ok := p.world.(Cluster)
	if !ok {
		return failf(`node steps are unavailable: add "nodes" to "needs" in the header`)
	}
	return cluster.Node(ctx, *s)
}
