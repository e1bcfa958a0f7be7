package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"dragoman/bridge"
	"dragoman/dialects/nkmedia/client"
	"dragoman/media/synth"
)

// nkmediaDialect describes NkMEDIA. It has one peer connection per stream and mutes on the server. A client is in
// a conference only while it has a session, so a refusal comes when it publishes (dialects/nkmedia/PROTOCOL.md
// 10.1, 8.7, 8.2). There is no lock, kick, screen sharing or private chat.
func nkmediaDialect() Dialect {
	const unauthorized = "100030"
	return Dialect{
		Name: "nkmedia", New: newNkmedia, NoLock: true, NoScreen: true, JoinsByMedia: true, Habits: []Habit{{Name: "web"}},
		Refusals: map[bridge.Code]string{
			bridge.WrongSecret: unauthorized, bridge.Unauthenticated: unauthorized, bridge.NotFound: "304001",
			bridge.RoomLocked: unauthorized, bridge.RoomFull: "100040", bridge.Banned: unauthorized,
		},
	}
}

type nkmedia struct {
	*base[client.Client]
	camera string // ID of the client's publishing session; empty if none
}

func newNkmedia(o Options) Driver {
	n := &nkmedia{}
	n.base = newBase(o, protocol[client.Client]{(*client.Client).Kill, n.history, n.id, n.screen})
	return n
}

// Join logs in, creates the conference and subscribes to its publishers.
func (n *nkmedia) Join(ctx context.Context, room string, as bridge.Role) error {
	c, err := client.Join(ctx, client.Config{
		URL:    n.url("ws", "/"),
		Dialer: n.dialer(),
		Peers:  n.peer, Web: n.o.Habit == "web",
	}, client.Ticket{
		Conf: room, User: n.o.Name, Pass: n.loginPassword(),
		Password: n.o.Secrets[as], Create: len(n.o.Secrets) == 0,
	})
	if err != nil {
		return nkRefused(err)
	}
	n.setClient(c)
	return nil
}

func nkRefused(err error) error {
	if r, ok := errors.AsType[*client.Refusal](err); ok {
		return &Refused{Code: strconv.Itoa(r.Code), Err: err}
	}
	return err
}

// peer creates the client's side of a peer connection. It implements client.Config.Peers.
func (n *nkmedia) peer(_ context.Context, u client.Use) (client.Negotiator, error) {
	p, err := n.newPeer()
	if err != nil {
		return nil, err
	}
	if !u.Publish {
		p.attachFeed(u.Member.ID, bridge.Camera)
		return p, nil
	}
	if err := p.Publish(true, true); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

func (n *nkmedia) session() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.camera
}

func (n *nkmedia) setSession(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.camera = id
}

func (n *nkmedia) Publish(ctx context.Context, src bridge.Source) error {
	c, err := n.joined()
	if err != nil {
		return err
	}
	if src == bridge.Screen {
		return ErrUnable
	}
	id, err := c.Publish(ctx, nil)
	if err != nil {
		return nkRefused(err)
	}
	n.setSession(id)
	return nil
}

func (n *nkmedia) Unpublish(ctx context.Context, src bridge.Source) error {
	c, err := n.joined()
	if err != nil {
		return err
	}
	if src == bridge.Screen {
		return ErrUnable
	}
	id := n.session()
	n.setSession("")
	return c.Destroy(ctx, id)
}

// Record sends recorder_action for the client's publishing session.
func (n *nkmedia) Record(ctx context.Context, action string) (uri string, err error) {
	err = n.with(func(c *client.Client) error {
		uri, err = c.Record(ctx, n.session(), action)
		return err
	})
	return uri, err
}

// Mute only notifies the server. The microphone keeps sending, so tests catch a server that still forwards it.
func (n *nkmedia) Mute(ctx context.Context, on bool) error {
	return n.with(func(c *client.Client) error { return c.Update(ctx, n.session(), &on, nil, nil) })
}

// Limit implements Limiter.
func (n *nkmedia) Limit(ctx context.Context, bitrate int) error {
	return n.with(func(c *client.Client) error { return c.Update(ctx, n.session(), nil, nil, &bitrate) })
}

func (n *nkmedia) Say(ctx context.Context, to, text string) error {
	c, err := n.joined()
	if err != nil {
		return err
	}
	if to != "" {
		return ErrUnable
	}
	return c.Say(ctx, text)
}

func (n *nkmedia) Leave(ctx context.Context) error {
	return n.with(func(c *client.Client) error { return c.Leave(ctx) })
}

func (n *nkmedia) Hears(ctx context.Context, name string) error {
	return n.withPublisher(ctx, name, bridge.Camera, n.feeds.hears)
}

func (n *nkmedia) Deaf(ctx context.Context, name string) error {
	return n.withPublisher(ctx, name, bridge.Camera, n.feeds.deaf)
}

func (n *nkmedia) Sees(ctx context.Context, name string, src bridge.Source) (f synth.Frame, err error) {
	err = n.withPublisher(ctx, name, src, func(ctx context.Context, id string) (err error) {
		f, err = n.feeds.sees(ctx, id, bridge.Camera) // a screen is a separate publisher
		return err
	})
	return f, err
}

func (n *nkmedia) Shows(w What) bool {
	return !slices.Contains([]What{Muted, Unmuted, Talks, Locked, Whispered, Captioned}, w)
}

// withPublisher waits for the session that publishes a participant's camera or screen and calls f with it. It
// calls f again if another session replaces it.
func (n *nkmedia) withPublisher(ctx context.Context, name string, src bridge.Source, f func(ctx context.Context, id string) error) error {
	c, err := n.joined()
	if err != nil {
		return err
	}
	for {
		id, err := nkPublisher(ctx, c, name, src, "")
		if err != nil {
			return err
		}
		try, cancel := context.WithCancel(ctx)
		var watch sync.WaitGroup
		watch.Go(func() {
			if _, err := nkPublisher(try, c, name, src, id); err == nil {
				cancel()
			}
		})
		err = f(try, id)
		replaced := try.Err() != nil && ctx.Err() == nil
		cancel()
		watch.Wait()
		if err == nil || !replaced {
			return err
		}
	}
}

func (n *nkmedia) history(c *client.Client) history { return logHistory[client.Event]{c, nkHistory} }

func nkHistory(_ context.Context, log []client.Event) [][]Sight {
	all := make([][]Sight, len(log))
	var r nkRoster
	for i, e := range log {
		all[i] = r.apply(e)
	}
	return all
}

func (n *nkmedia) id(ctx context.Context, c *client.Client, name string) (string, error) {
	return nkPublisher(ctx, c, name, bridge.Camera, "")
}

// screen returns the camera feed of the separate publisher that shares the screen.
func (n *nkmedia) screen(ctx context.Context, c *client.Client, name string) (feed, error) {
	id, err := nkPublisher(ctx, c, name, bridge.Screen, "")
	return feed{id, bridge.Camera}, err
}

// nkPublisher waits until a session other than before publishes a participant's camera or screen.
func nkPublisher(ctx context.Context, c *client.Client, name string, src bridge.Source, before string) (string, error) {
	var r nkRoster
	id, err := awaitID(ctx, c, name, func(log []client.Event) string {
		r = nkRoster{}
		for _, e := range log {
			r.apply(e)
		}
		if id := r.publisher(name, src); id != before {
			return id
		}
		return ""
	})
	if err != nil {
		err = fmt.Errorf("%w; conference members: %+v", err, r.members)
	}
	return id, err
}

// nkRoster lists the conference members that a client knows of, in the order in which they joined.
type nkRoster struct {
	members []nkMember
	own     []string // the client's own publishing sessions
}

type nkMember struct {
	client.Member
	screen bool // its user already had a publisher
}

// publisher returns the session of a camera or a screen, or "".
func (r *nkRoster) publisher(name string, src bridge.Source) string {
	for _, m := range r.members {
		if m.Role != client.Publisher {
			continue
		}
		camera := m.User == name && !m.screen
		screen := m.User == name && m.screen || m.User == name+screenSuffix
		matches := src == bridge.Camera && camera || src == bridge.Screen && screen
		if matches {
			return m.ID
		}
	}
	return ""
}

// apply updates the roster from an event and returns the resulting sights.
func (r *nkRoster) apply(e client.Event) []Sight {
	switch e.Type {
	case client.Present, "started_member":
		return r.started(e.Member)
	case "stopped_member":
		return r.stopped(e.Member.ID)
	case "msglog_new_msg":
		return []Sight{{What: Said, Who: e.Member.User, Text: e.Text}}
	case client.Publishing:
		r.own = append(r.own, e.Session)
	case client.Listening:
		return []Sight{{What: Renegotiate, Who: e.Member.User}}
	case "destroyed":
		if e.Subclass == "session" && e.Code == nkUserStop && slices.Contains(r.own, e.Obj) {
			return []Sight{{What: ThrownOut}}
		}
	case client.Disconnected:
		return []Sight{{What: Gone}}
	}
	return nil
}

// nkUserStop is the code of a session that another user has ended (dialects/nkmedia/PROTOCOL.md 12).
const nkUserStop = 100011

func (r *nkRoster) started(m client.Member) []Sight {
	if i := r.index(m.ID); i >= 0 {
		if r.members[i].User == m.User {
			return nil // announced again after being in the initial list
		}
		r.members = slices.Delete(r.members, i, i+1) // the member was renamed
	}
	first, publishes := !r.has(m.User), r.publisher(m.User, bridge.Camera) != ""
	n := nkMember{m, publishes && m.Role == client.Publisher}
	r.members = append(r.members, n)
	who, alone := strings.CutSuffix(m.User, screenSuffix) // a second member that only shares the screen (dialects/ahoy/PROTOCOL.md 9)
	switch {
	case n.screen || alone && first:
		return []Sight{{What: ScreenOn, Who: who}}
	case first:
		return []Sight{{What: Came, Who: who}}
	}
	return nil
}

func (r *nkRoster) stopped(id string) (all []Sight) {
	i := r.index(id)
	if i < 0 {
		return nil
	}
	m := r.members[i]
	r.members = slices.Delete(r.members, i, i+1)
	who, alone := strings.CutSuffix(m.User, screenSuffix)
	last := !r.has(m.User)
	if m.screen || alone && last {
		all = append(all, Sight{What: ScreenOff, Who: who})
	}
	if last && !alone {
		all = append(all, Sight{What: Left, Who: who})
	}
	return all
}

func (r *nkRoster) index(id string) int {
	return slices.IndexFunc(r.members, func(m nkMember) bool { return m.ID == id })
}

func (r *nkRoster) has(user string) bool {
	return slices.ContainsFunc(r.members, func(m nkMember) bool { return m.User == user })
}
