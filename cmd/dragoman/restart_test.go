//go:build !race || long

package main

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/cmd/serve"
	"dragoman/e2e/driver"
	testnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// idlePaths are the WebSocket paths of the dialects whose clients can connect without joining a room. k3k clients
// always connect with a ticket for a room.
var idlePaths = []string{"/ahoy/", "/asn/ws", "/nkmedia/nkapi/ws", "/spreed/ws"}

// Clients that are connected but in no meeting do not delay shutdown.
func TestStopWithIdleConnections(t *testing.T) {
	t.Parallel()
	c := serveProgram(t, append(testnode.FreePortFlags(), "--drain-timeout=30m", "--drain-spread=1m")...)
	p := c.Ports
	for _, path := range idlePaths {
		ws, r, err := websocket.DefaultDialer.DialContext(t.Context(), "ws://"+p.HTTP+path, nil)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		r.Body.Close()
		defer ws.Close()
	}
	c.Signal(syscall.SIGTERM)
	select {
	case <-c.Exited:
		if err := c.Wait(); err != nil {
			t.Error(err)
		}
	case <-time.After(testkit.Timeout):
		t.Error("the node did not exit")
	}
}

// joinAs joins a room with a client of the given dialect.
func joinAs(ctx context.Context, t *testing.T, p serve.Ports, d driver.Dialect, room, name string) (driver.Driver, error) {
	t.Helper()
	v := d.New(driver.Options{Addr: p.HTTP, Path: "/" + d.Name, Name: name, Media: synth.Config{Sparse: true}})
	t.Cleanup(v.Close)
	err := v.Join(ctx, room, bridge.NoRole)
	if err == nil && d.JoinsByMedia {
		err = v.Publish(ctx, bridge.Camera)
	}
	return v, err
}

// A meeting that is running when its node starts to drain stays open to returning and new participants of every
// dialect, and no participant is disconnected early.
func TestStopWithAMeeting(t *testing.T) {
	t.Parallel()
	c := serveProgram(t, append(testnode.FreePortFlags(), "--drain-timeout=30m", "--drain-spread=0s")...)
	p := c.Ports
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	in := map[string]driver.Driver{}
	enter := func(d driver.Dialect, name string) {
		t.Helper()
		v, err := joinAs(ctx, t, p, d, "demo", name)
		if err != nil {
			t.Fatalf("%s: %v, %v", name, err, errors.Unwrap(err))
		}
		in[name] = v
	}
	for _, d := range driver.Dialects() {
		enter(d, "stays "+d.Name)
		enter(d, "reloads "+d.Name)
	}
	c.Signal(syscall.SIGTERM)
	wait(t, "draining", func() bool {
		_, _, stderr := dragoman("healthcheck", "--url=http://"+p.Admin, "--ready")
		return strings.Contains(stderr, "draining")
	})
	for _, d := range driver.Dialects() {
		in["reloads "+d.Name].Close()
		enter(d, "reloads "+d.Name)
		enter(d, "new "+d.Name)
		if _, err := joinAs(ctx, t, p, d, "another "+d.Name, "late"); err == nil {
			t.Errorf("%s: a new meeting started during the drain", d.Name)
		} else if _, refused := errors.AsType[*driver.Refused](err); !refused {
			t.Errorf("%s: a new meeting: %v", d.Name, err)
		}
	}
	for name, v := range in {
		if n, err := v.Times(ctx, driver.Sight{What: driver.Gone}); n > 0 || err != nil {
			t.Errorf("%s was disconnected: %v", name, err)
		}
	}
	c.Signal(syscall.SIGTERM)
	for name, v := range in {
		if err := awaitShutdownNotice(ctx, v); err != nil && !errors.Is(err, driver.ErrClosed) {
			t.Errorf("%s was not notified of the shutdown: %v", name, err)
		}
	}
	if err := c.Wait(); err != nil {
		t.Error(err)
	}
}

func awaitShutdownNotice(ctx context.Context, v driver.Driver) error {
	if g, ok := v.(*driver.Guest); ok { // this client tries to reconnect for a minute
		return g.Client().WaitTold(ctx, guest.Told{What: guest.Reconnecting})
	}
	return v.Saw(ctx, driver.Sight{What: driver.Gone})
}
