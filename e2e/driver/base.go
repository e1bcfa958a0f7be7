package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// screenSuffix ends the name of a member that only shares another participant's screen (dialects/ahoy/PROTOCOL.md
// 9).
const screenSuffix = " (screen)"

// protocol holds the dialect-specific functions that base needs. C is the dialect's scripted client.
type protocol[C any] struct {
	// kill drops the connection.
	kill func(c *C)
	// history returns the client's log as sights.
	history func(c *C) history
	// id waits until the client knows a participant, and returns the dialect's id for it.
	id func(ctx context.Context, c *C, name string) (string, error)
	// screen waits until the feed that carries a participant's screen is known.
	screen func(ctx context.Context, c *C, name string) (feed, error)
}

// base is the part of a Driver that all dialects share: the devices, the joined client and the Senses. Say, Kick
// and Lock return ErrUnable unless the dialect overrides them.
type base[C any] struct {
	o        Options
	protocol protocol[C]
	devices  *synth.Client
	feeds    *feeds

	mu     sync.Mutex // also guards the fields of the driver that embeds this
	client *C         // nil until joined
}

func newBase[C any](o Options, p protocol[C]) *base[C] {
	o.Media.Redundant = true // the real clients run in browsers, which accept RED
	return &base[C]{o: o, protocol: p, devices: synth.NewClient(o.Media), feeds: newFeeds()}
}

// url returns the address of one of the dialect's paths.
func (b *base[C]) url(scheme, path string) string { return scheme + "://" + b.o.Addr + b.o.Path + path }

func (b *base[C]) loginPassword() string { return cmp.Or(b.o.LoginPassword, "of "+b.o.Name) }

func (b *base[C]) dialer() *websocket.Dialer { return &websocket.Dialer{NetDialContext: b.o.Dial} }

func (b *base[C]) httpClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: b.o.Dial, DisableKeepAlives: true}}
}

// setClient replaces the client and returns the previous one.
func (b *base[C]) setClient(c *C) (old *C) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, b.client = b.client, c
	return old
}

func (b *base[C]) joined() (*C, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client == nil {
		return nil, ErrClosed
	}
	return b.client, nil
}

// with calls f with the client, or returns ErrClosed if there is none.
func (b *base[C]) with(f func(c *C) error) error {
	c, err := b.joined()
	if err != nil {
		return err
	}
	return f(c)
}

// withID is like with, but first waits for a participant's ID.
func (b *base[C]) withID(ctx context.Context, name string, f func(c *C, id string) error) error {
	return b.with(func(c *C) error {
		id, err := b.protocol.id(ctx, c, name)
		if err != nil {
			return b.withLastSights(ctx, c, err)
		}
		return f(c, id)
	})
}

// withLastSights adds the client's last events to the error of a wait. It returns nil for nil.
func (b *base[C]) withLastSights(ctx context.Context, c *C, err error) error {
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	got, unread := b.protocol.history(c).sights(ctx)
	if unread != nil {
		return err
	}
	return fmt.Errorf("%w; %s", err, describeLast(got))
}

func (b *base[C]) unable() error {
	_, err := b.joined()
	return errors.Join(err, ErrUnable)
}

func (b *base[C]) Say(context.Context, string, string) error { return b.unable() }
func (b *base[C]) Kick(context.Context, string) error        { return b.unable() }
func (b *base[C]) Lock(context.Context, bool) error          { return b.unable() }

func (b *base[C]) Close() {
	if c := b.setClient(nil); c != nil {
		b.protocol.kill(c)
	}
	b.devices.Close()
}

func (b *base[C]) Source() uint32 { return b.devices.Source() }

func (b *base[C]) Hears(ctx context.Context, name string) error {
	return b.withID(ctx, name, func(_ *C, id string) error { return b.feeds.hears(ctx, id) })
}

func (b *base[C]) Deaf(ctx context.Context, name string) error {
	return b.withID(ctx, name, func(_ *C, id string) error { return b.feeds.deaf(ctx, id) })
}

func (b *base[C]) Sees(ctx context.Context, name string, src bridge.Source) (f synth.Frame, err error) {
	c, err := b.joined()
	if err != nil {
		return f, err
	}
	at := feed{src: src}
	if src == bridge.Screen {
		at, err = b.protocol.screen(ctx, c, name)
	} else {
		at.who, err = b.protocol.id(ctx, c, name)
	}
	if err == nil {
		f, err = b.feeds.sees(ctx, at.who, at.src)
	}
	return f, b.withLastSights(ctx, c, err)
}

func (b *base[C]) Received(ctx context.Context, name string) (audio, video synth.Stats, err error) {
	err = b.withID(ctx, name, func(_ *C, id string) error {
		audio, video = b.feeds.received(id)
		return nil
	})
	return audio, video, err
}

func (b *base[C]) Saw(ctx context.Context, want Sight) error { return b.SawTimes(ctx, want, 1) }

func (b *base[C]) SawTimes(ctx context.Context, want Sight, n int) error {
	return b.with(func(c *C) error { return saw(ctx, b.protocol.history(c), want, n) })
}

func (b *base[C]) Times(ctx context.Context, want Sight) (int, error) {
	c, err := b.joined()
	if err != nil {
		return 0, err
	}
	return times(ctx, b.protocol.history(c), want)
}
