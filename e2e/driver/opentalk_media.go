package driver

import (
	"context"
	"errors"
	"net/url"
	"sync"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/dialects/k3k/client"
)

// tokenRetry is how long the page waits without media before it requests a new token.
const tokenRetry = 500 * time.Millisecond

// companion maintains the LiveKit connection of an openTalk.
type companion struct {
	o      Options
	source uint32 // see Senses.Source
	tasks  sync.WaitGroup

	mu     sync.Mutex
	cancel context.CancelFunc // stops the tasks
	state  companionState
}

// companionState is a connection, or the reason why there is none.
type companionState struct {
	guest    *Guest
	err      error
	lifetime context.Context // ends with the next state
	end      context.CancelFunc
}

func newCompanion(o Options, source uint32) *companion {
	if o.DialMedia == nil {
		o.DialMedia = o.Dial
	}
	m := &companion{o: o, source: source, cancel: func() {}, state: companionState{end: func() {}}}
	m.setState(nil, ErrClosed)
	return m
}

func (m *companion) setState(g *Guest, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.end()
	m.state = companionState{guest: g, err: err}
	m.state.lifetime, m.state.end = context.WithCancel(context.Background())
}

// with waits for a connection and calls f. If the connection ends first, it repeats that.
func (m *companion) with(ctx context.Context, f func(context.Context, *Guest) error) error {
	for {
		m.mu.Lock()
		s := m.state
		m.mu.Unlock()
		err := s.call(ctx, f)
		if err == nil || ctx.Err() != nil || s.lifetime.Err() == nil {
			return err
		}
	}
}

func (s companionState) call(ctx context.Context, f func(context.Context, *Guest) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.lifetime, cancel)()
	if s.guest != nil {
		return f(ctx, s.guest)
	}
	<-ctx.Done()
	return errors.Join(ctx.Err(), s.err)
}

// start connects with the credentials that a client receives, until stop or the end of the client's connection.
func (m *companion) start(c *client.Client) {
	ctx, cancel := context.WithCancel(context.Background())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cancel = cancel
	offered := make(chan client.Credentials, 1)
	m.tasks.Go(func() {
		defer cancel()
		forwardCredentials(ctx, c, offered)
	})
	m.tasks.Go(func() { m.maintain(ctx, c, offered) })
}

func (m *companion) stop() {
	m.mu.Lock()
	m.cancel()
	m.mu.Unlock()
	m.tasks.Wait()
}

// forwardCredentials keeps the latest new token in offered, until the client's connection ends.
func forwardCredentials(ctx context.Context, c *client.Client, offered chan client.Credentials) {
	var last client.Credentials
	_, _ = c.Wait(ctx, func(m client.Message) bool {
		if next := m.Credentials(); next.Token != "" && next != last {
			discard(offered)
			last = next
			offered <- next
		}
		return false
	})
}

func discard(offered <-chan client.Credentials) {
	select {
	case <-offered:
	default:
	}
}

func (m *companion) maintain(ctx context.Context, c *client.Client, offered <-chan client.Credentials) {
	var retry <-chan time.Time
	for {
		select {
		case credentials := <-offered:
			retry = nil
			if m.runConnection(ctx, credentials) {
				discard(offered) // the page ignores a token while it is connected
				retry = time.After(tokenRetry)
			}
		case <-retry:
			_ = c.RequestCredentials(ctx) // fails only if the connection has ended
		case <-ctx.Done():
			return
		}
	}
}

// runConnection holds one connection until it ends, and reports whether the page would request another token.
func (m *companion) runConnection(ctx context.Context, credentials client.Credentials) bool {
	g := NewGuest(guest.Door{URL: credentials.URL}, m.o.Name, guest.JoinOptions{
		Media: m.o.Media, Sound: m.o.Media.Voice, Token: credentials.Token, Source: m.source,
	})
	defer g.Close()
	if err := m.connect(ctx, g); err != nil {
		m.setState(nil, err)
		return true
	}
	m.setState(g, nil)
	defer m.setState(nil, ErrClosed)
	if g.Saw(ctx, Sight{What: Gone}) != nil {
		return false
	}
	switch g.Client().Room.DisconnectReason() {
	case livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.DisconnectReason_PARTICIPANT_REMOVED,
		livekit.DisconnectReason_ROOM_DELETED, livekit.DisconnectReason_ROOM_CLOSED:
		return false
	}
	return true
}

func (m *companion) connect(ctx context.Context, g *Guest) error {
	u, err := url.Parse(g.door.URL)
	if err != nil {
		return err
	}
	if m.o.DialMedia != nil {
		if g.relay, err = newRelay(m.o.DialMedia, u.Host); err != nil {
			return err
		}
		g.door.URL = "ws://" + g.relay.addr() + u.Path
	}
	return g.Join(ctx, "", bridge.NoRole)
}
